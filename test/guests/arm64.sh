#!/bin/sh
# One server on arm64. The host has set PAGE_KB, and afterwards loads the files in /job/files.
says "KernelPageSize: +${PAGE_KB:?} kB" grep -m 1 KernelPageSize /proc/self/smaps
ok "pages of $PAGE_KB KB"

echo "127.0.0.1 localhost" >/etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout tls.key -out tls.crt
start() {
  atoll server --logfile atoll.log --save "" --appendonly yes --enable-debug-command yes \
    --tls-port 6380 --tls-cert-file tls.crt --tls-key-file tls.key --tls-auth-clients no &
  server=$!
  soon says PONG cli ping
}
resident() { echo $(($(awk '/^RssAnon/ { print $2 }' /proc/$server/status) * 1024)); }
start

says PONG redis-cli -p 6380 --tls --cacert tls.crt ping
says PONG atoll cli -h localhost -p 6380 --tls --cacert tls.crt ping
ok "TLS, as server and as client"
says OK cli json.set document . '{"depths":[1,2.5]}'
says 3 cli json.arrappend document .depths 40
says '\[1,2.5,40\]' cli json.get document .depths
ok JSON
says 2000 cli eval "for i = 1, 2000 do
  redis.call('hset', 'hash', i, i) redis.call('zadd', 'sorted', i / 7, i) redis.call('rpush', 'list', i)
  redis.call('sadd', 'set', i) redis.call('xadd', 'stream', '*', 'n', i)
end return redis.call('xlen', 'stream')" 0
ok "a script"

# Values that stay lie between those that go, so that returning too much would damage them.
for run in $(seq 40); do
  echo "select 1"
  echo "setrange gone:$run $((3000000 + run * 4099)) x"
  echo "select 0"
  echo "eval \"redis.call('set', KEYS[1], string.rep(KEYS[1], 20000))\" 1 kept:$run"
done | cli >/dev/null
fill 500
kept() { seq 40 | sed 's/^/get kept:/' | cli | md5sum; }
before=$(for run in $(seq 40); do yes "kept:$run" | head -n 20000 | tr -d '\n' && echo; done | md5sum)
full=$(resident)
says OK cli -n 1 flushdb
has_returned() { [ "$(resident)" -lt $((full - 90 * 1048576)) ]; }
soon has_returned
says "$before" kept
ok "deleting 120 MB returns memory, from $(mb "$full") to $(mb "$(resident)"), and spares the other values"

digest=$(cli debug digest)
says OK cli save
cli shutdown
wait $server
start
says "$digest" cli debug digest
ok "the same $(cli dbsize) keys after a restart"
cli shutdown
wait $server
mkdir /job/files
cp -r dump.rdb appendonlydir /job/files
echo "$digest" >/job/digest
