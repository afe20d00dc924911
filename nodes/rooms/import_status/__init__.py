"""The outcomes of unattended imports. The log cannot show them, because an unchanged list logs nothing."""
