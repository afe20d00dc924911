"""Allocation policies: pure functions that choose the rooms for a request.

Never change a released policy, because `aulario explain` reruns it. To add one (paths are in `projections/rooms/`):

1. Write the function next to `best_fit`, with a `Policy` that has a new name and number. Add both to `POLICY_NAMES`
   in `policies/base.py`.
2. Make `choose_rooms` in `policies/best_fit.py` call the given policy. It currently calls `best_fit` for every request
   with requirements.
3. Select the new policy in `_select_rooms` in `decisions/reserve.py`. Make `queries/explanations.py` look up the
   recorded policy; it currently assumes `BY_FIT` for any that is not in `POLICIES`.
4. Test it as in `tests/property/test_rooms_best_fit.py`, and describe it in docs/use/rules.md.
"""
