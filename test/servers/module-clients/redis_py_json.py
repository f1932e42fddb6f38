"""Makes every JSON call of redis-py. Arguments: the port, and the kind of server, such as `cluster`."""
import json
import pathlib
import sys
import tempfile

import redis
from redis.commands.json.commands import JSONCommands

connect = redis.RedisCluster if sys.argv[2] == "cluster" else redis.Redis
client = connect(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True).json()
key = "{device}1"
device = {"name": "Zoë", "on": True, "level": 3.0, "log": [5, 6, 7], "id": 2**63 - 1}
untried = {name for name in vars(JSONCommands) if not name.startswith("_")}


def check(call, args, expected, **changes):
    client.set(key, ".", device)
    found = [getattr(client, call)(*args), client.get(key)]
    # As text, because 3 equals 3.0 in Python.
    assert json.dumps(found) == json.dumps([expected, {**device, **changes}]), (call, args, found)
    untried.discard(call)


for root, one in ((".", lambda value: value), ("$.", lambda value: [value])):
    log, level, name = root + "log", root + "level", root + "name"
    check("arrappend", (key, log, "a"), one(4), log=[5, 6, 7, "a"])
    check("arrindex", (key, log, 6), one(1))
    check("arrinsert", (key, log, 0, None), one(4), log=[None, 5, 6, 7])
    check("arrlen", (key, log), one(3))
    check("arrtrim", (key, log, 1, 1), one(1), log=[6])
    check("clear", (key, log), 1, log=[])
    check("debug", ("MEMORY", key, root + "on"), one(1))
    check("numincrby", (key, level, 1), one(4.0), level=4.0)
    check("nummultby", (key, level, 2), one(6.0), level=6.0)
    check("resp", (key, log), one(["[", 5, 6, 7]))
    check("strappend", (key, "!", name), one(5), name="Zoë!")
    check("strlen", (key, name), one(4))
    check("type", (key, level), one("number"))
    for call in ("delete", "forget"):
        check(call, (key, log + "[0]"), 1, log=[6, 7])
    for prefix in ("", "json"):
        check(prefix + "get", (key, name), one("Zoë"))
        check(prefix + "mget", ([key, "{device}0"], log), [one([5, 6, 7]), None])
        check(prefix + "set", (key, level, 3), True, level=3)

check("arrpop", (key, ".log"), 7, log=[5, 6])
check("objkeys", (key,), list(device))
check("objlen", (key,), 5)
check("toggle", (key, ".on"), False, on=False)
check("toggle", (key, "$.on"), [0], on=False)
with tempfile.TemporaryDirectory() as folder:
    file = pathlib.Path(folder, "log.json")
    file.write_text("[1]")
    check("set_file", (key, ".log", str(file)), True, log=[1])
    check("set_path", (".", folder), {str(file): True})
# Only later versions have these two.
if "merge" in untried:
    check("merge", (key, "$", {"level": 1}), True, level=1)
if "mset" in untried:
    check("mset", ([(key, "$.level", 1)],), True, level=1)
print("untried:", sorted(untried))
