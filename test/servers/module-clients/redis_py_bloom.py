"""Makes every Bloom call of redis-py. Arguments: the port, and the kind of server, such as `cluster`."""
import sys

# redis-py refuses scandump if it can import hiredis. This makes that import fail.
sys.modules["hiredis"] = None

import redis
from redis.commands.bf.commands import BFCommands

connect = redis.RedisCluster if sys.argv[2] == "cluster" else redis.Redis
server = connect(host="127.0.0.1", port=int(sys.argv[1]))
client = server.bf()
untried = {name for name in vars(BFCommands) if not name.startswith("_")}


def call(name, *args, **options):
    untried.discard(name)
    return getattr(client, name)(*args, **options)


for key in ("seen", "seen:copy", "fixed"):
    server.delete(key)
assert call("create", "seen", 0.001, 2, expansion=4) is True
assert call("add", "seen", "a") == 1
assert call("madd", "seen", "a", "b") == [0, 1]
assert call("insert", "seen", ["b", "c"], noCreate=True) == [0, 1]
assert call("insert", "fixed", ["a"], capacity=5, error=0.1, noScale=True) == [1]
assert call("exists", "seen", "d") == 0
info = call("info", "seen")
assert (info.capacity, info.filterNum, info.insertedNum, info.expansionRate) == (10, 2, 3, 4)
assert call("info", "fixed").expansionRate is None
cursor, data = call("scandump", "seen", 0)
while cursor != 0:
    call("loadchunk", "seen:copy", cursor, data)
    cursor, data = call("scandump", "seen", cursor)
assert call("mexists", "seen:copy", "a", "c", "d") == [1, 1, 0]
# Only later versions have these two.
if "card" in untried:
    assert call("card", "seen") == 3
if "reserve" in untried:
    server.delete("fixed")
    assert call("reserve", "fixed", 0.1, 5, noScale=True) is True
print("untried:", sorted(untried))
