#!/bin/sh
# Sets up the image around /usr/local/lib/atoll/atoll and /usr/local/lib/atoll/start.sh.
set -eu
chmod 755 /usr/local/lib/atoll/start.sh

# The images of Redis and Valkey use the user ID 999, so `user: redis` fits their volumes.
for user in nonroot:65532 redis:999 valkey:999; do
  name=${user%:*} id=${user#*:}
  groupadd --non-unique --gid "$id" "$name"
  useradd --non-unique --no-log-init --uid "$id" --gid "$id" --key UID_MIN=999 --key UID_MAX=65532 \
    --create-home --shell /usr/sbin/nologin "$name"
done
# Root without capabilities can write here only as a member of the group.
install -d -o nonroot -g root -m 775 /data

# Root without capabilities cannot change its user, but can run a setuid program of another user.
# Only root can access this copy of setpriv.
install -d -m 700 /usr/local/lib/atoll/root-only
install -o nonroot -g nonroot -m 6755 "$(command -v setpriv)" /usr/local/lib/atoll/root-only/setpriv

# Every name leads through start.sh, so a command that replaces the entry point gives up root, too.
for name in atoll atoll-entrypoint; do ln -s ../lib/atoll/start.sh "/usr/local/bin/$name"; done
for program in server sentinel cli benchmark check-aof check-rdb; do
  for name in "redis-$program" "valkey-$program"; do
    ln -s atoll "/usr/local/lib/atoll/$name"
    ln -s ../lib/atoll/start.sh "/usr/local/bin/$name"
  done
done
rm -- "$0"
