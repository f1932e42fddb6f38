#!/bin/sh
# The package's units, the image, and Docker's commands in docs/start/containers.md, which the host has put into /job/page.
mkdir /etc/systemd/system/atoll-.service.d
printf '[Service]\nMemoryMax=256M\n' >/etc/systemd/system/atoll-.service.d/memory.conf
systemctl daemon-reload
systemctl enable --now atoll-server
says cgroup field maxmemory_source
fill_up
keys=$(cli dbsize)
echo ATOLL_TARGET=/var/lib/atoll/main >>/etc/default/atoll-backup
systemctl start atoll-backup
atoll backup --check /var/lib/atoll/main
systemctl restart atoll-server
says "$keys" cli dbsize
ok "atoll-server with MemoryMax=256M refuses writes at $(mb "$(field used_memory)"); atoll-backup; a restart"
systemctl start atoll-server@7000 atoll-sentinel
says PONG redis-cli -p 7000 ping
says redis_mode:sentinel redis-cli -p 26379 info
systemctl stop atoll-server atoll-server@7000 atoll-sentinel
ok "atoll-server@7000 and atoll-sentinel"

# Runs the page's next command. With a pattern, it repeats the command until that prints such a line.
exec 3</job/page
page() {
  read -r shown <&3
  if [ $# = 0 ]; then eval "$shown"; else soon says "$1" eval "$shown"; fi
}
is_healthy() { soon says healthy docker inspect -f '{{.State.Health.Status}}' "$1"; }
compose() { docker compose -f build/docker/compose.yaml "$@"; }

export BUILDKIT_PROGRESS=plain COMPOSE_PROGRESS=plain
systemctl start docker
docker import /base.tar debian:trixie-slim
cp -r /job/clone/. .
cp /usr/bin/atoll build/out/
page
ok "Docker $(docker version -f '{{.Server.Version}}') builds the image"
page
page OK
is_healthy atoll
says 'Uid:(.65532){4}' docker exec atoll cat /proc/1/status
docker stop atoll
says 0 docker wait atoll
ok "one server: healthy, not root, and stopped in order"
docker run -d --name limited --network host -v atoll:/data --memory 128m --read-only --cap-drop ALL \
  --security-opt no-new-privileges --user 65532:65532 atoll redis-server
soon says world cli get hello
says cgroup field maxmemory_source
fill_up
ok "its volume in a hardened container with --memory 128m, which refuses writes at $(mb "$(field used_memory)")"
docker rm -f limited

# The other two boxes are behind a virtual cable. One of them is the package's unit.
ip netns add others
ip link add cable type veth peer name cable netns others
ip address add 192.0.2.10/24 dev cable
ip link set cable up
printf '%s\n' 'address add 192.0.2.11/24 dev cable' 'address add 192.0.2.12/24 dev cable' \
  'link set cable up' 'link set lo up' | ip -n others -batch -
page
page
page
cp site.key /etc/atoll/site.key
printf 'ATOLL_JOIN=%s\nATOLL_OPTIONS=--bind 192.0.2.11\n' "$ATOLL_JOIN" >/etc/default/atoll-site
printf '[Service]\nNetworkNamespacePath=/run/netns/others\n' | systemctl edit --stdin atoll-site
systemctl enable --now atoll-site
systemd-run -u third -p NetworkNamespacePath=/run/netns/others \
  sh -c "exec atoll up --join $ATOLL_JOIN --secret-file /data/site.key --dir /data/third --bind 192.0.2.12"
page 'cluster ok .* healthy.*'
password=$(atoll secret --password site.key)
page "$password"
says OK redis-cli -c -h 192.0.2.11 -p 7000 -a "$password" set hello world
is_healthy atoll-box-1
compose stop box
says 0 docker wait atoll-box-1
compose rm -f box
systemctl stop atoll-site third
ok "the service box and the unit atoll-site form a healthy site with a third box"

page
page
page OK
says 0 docker wait atoll-create-1
soon says cluster_known_nodes:6 redis-cli -p 7005 cluster info
ok "six nodes, joined by the service create"
compose down --volumes
page
compose up -d
says 0 docker wait atoll-create-1
soon says OK redis-cli -c -h 192.0.2.10 -p 7000 set world hello
says 'NOAUTH.*' env -u REDISCLI_AUTH redis-cli -h 192.0.2.10 -p 7000 ping
compose down
unset REDISCLI_AUTH
ok "such a cluster on 192.0.2.10, with a password"

page
soon says '.* 192.0.2.10:7000@17000.*myself.*' redis-cli -h 192.0.2.10 -p 7000 cluster nodes
is_healthy atoll-7000
ok "a node with published ports"

[ -z "$(cat <&3)" ]
nothing_killed
ok "these were all blocks for Docker in docs/start/containers.md; the kernel killed nothing"
