"""Work out what an import or a correction would do, without changing the servers' state.

`preview` runs two stages of an import: `matching`, then `trial`, with rooms from `solver`. The values that the stages
share are in this package. A stage may change its own working objects, but never what it was given or has returned.
`import_check` verifies the trial's result, and shares no logic with either stage.
"""
