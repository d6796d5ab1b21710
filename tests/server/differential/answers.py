"""Decides whether two answers are the same. Every tolerated difference from etcd is stated here."""

import itertools
import json
import operator
from typing import Any, Optional

from servers import Json

TIED_FIELDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision"}


def for_etcd(request: Any) -> Any:
    """Returns the request to send to etcd in place of `request`.

    A sort target without an order means ascending order in both systems. But etcd then applies the limit before it
    sorts, whereas lockstepd answers as etcd does for ASCEND.
    """
    if isinstance(request, list):
        return [for_etcd(item) for item in request]
    if not isinstance(request, dict):
        return request
    if request.get("sort_order") == "NONE" and request["sort_target"] != "KEY":
        return {**request, "sort_order": "ASCEND"}
    return {name: for_etcd(value) for name, value in request.items()}


def comparable(path: str, response: Json) -> Json:
    """Returns `response` without what depends on the server or on the time."""
    response = dict(response)
    if "header" in response:
        response["header"] = {"revision": response["header"].get("revision")}
    if path == "lease/timetolive" and "grantedTTL" in response:
        response["TTL"] = int(response["TTL"]) > 0
        response["keys"] = sorted(response.get("keys", []))
    if path == "lease/leases":
        response["leases"] = sorted(lease["ID"] for lease in response.get("leases", []))
    return response


def without_tie_order(request: Json, response: Json) -> Json:
    """Returns `response` without the order of pairs that compare equal, because etcd's sort is not stable.

    If the limit cuts through a group of equal pairs, either system may return any of them, so only the number of
    distinct keys in that group counts. The members of lockstepd must still agree on it exactly.
    """
    if "responses" in response:
        operations = request["success" if response.get("succeeded") else "failure"]
        results = []
        for index, result in enumerate(response["responses"]):
            operation = operations[index] if index < len(operations) else {}
            inner: Json = next(iter(operation.values()), {})
            results.append({kind: without_tie_order(inner, value) for kind, value in result.items()})
        return {**response, "responses": results}
    field = TIED_FIELDS.get(request.get("sort_target", "KEY"))
    if field is None or "kvs" not in response:
        return response
    groups: list[Any] = [
        sorted(group, key=lambda pair: str(pair["key"]))
        for _, group in itertools.groupby(response["kvs"], key=operator.itemgetter(field))
    ]
    if response.get("more"):
        groups[-1] = {field: groups[-1][0][field], "keys": len({pair["key"] for pair in groups[-1]})}
    return {**response, "kvs": groups}


def first_difference(expected: Any, actual: Any, where: str = "response") -> Optional[str]:
    """Describes the first place at which two JSON values differ, or returns None if they are equal."""
    if expected == actual:
        return None
    if isinstance(expected, dict) and isinstance(actual, dict) and expected.keys() == actual.keys():
        name = next(name for name in expected if expected[name] != actual[name])
        return first_difference(expected[name], actual[name], f"{where}.{name}")
    if isinstance(expected, list) and isinstance(actual, list):
        for index, (left, right) in enumerate(zip(expected, actual)):
            if left != right:
                return first_difference(left, right, f"{where}[{index}]")
        return f"{where} has {len(actual)} elements instead of {len(expected)}"
    return f"{where} is\n  {json.dumps(actual)[:600]}\ninstead of\n  {json.dumps(expected)[:600]}"
