"""Operations on rooms that commands and pages share."""
