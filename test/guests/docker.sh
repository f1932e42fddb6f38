#!/bin/sh
# The package's units, the image, and Docker's commands in docs/start/containers.md. The host has put its blocks into /job/page.
# The commands of its prose are repeated here.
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
# shellcheck disable=SC2016
http() { bash -c 'exec 4<>"/dev/tcp/127.0.0.1/$0" && printf "GET $1 HTTP/1.1\r\nHost: localhost\r\n\r\n" >&4 && head -n 1 <&4' "$@"; }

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

install -d -o 999 -g 999 redis-volume
like_redis() {
  docker run -d --name redis -p 6379:6379 -v /data/redis-volume:/data --stop-timeout 60 \
    --health-cmd 'redis-cli ping' atoll redis-server --appendonly yes "$@"
}
like_redis
is_healthy redis
says 'Uid:(.999){4}' docker exec redis cat /proc/1/status
says OK docker exec redis redis-cli set hello world
soon says 'DENIED.*' redis-cli ping
docker stop redis
says 0 docker wait redis
docker rm redis
like_redis --protected-mode no
soon says world cli get hello
docker rm -f redis
ok "the command, the health check and a volume of the image redis; --protected-mode no; --stop-timeout"

# The other boxes are behind a virtual cable. One of them is the package's unit.
ip netns add others
ip link add cable type veth peer name cable netns others
ip address add 192.0.2.10/24 dev cable
ip link set cable up
for last in 11 12 13; do ip -n others address add 192.0.2.$last/24 dev cable; done
for link in cable lo; do ip -n others link set $link up; done
other_box() {
  systemd-run -u "$1" -p NetworkNamespacePath=/run/netns/others \
    sh -c "exec atoll up --join $ATOLL_JOIN --secret-file /data/site.key --dir /data/$1 --bind $2"
}
page
page
page
cp site.key /etc/atoll/site.key
printf 'ATOLL_JOIN=%s\nATOLL_OPTIONS=--bind 192.0.2.11\n' "$ATOLL_JOIN" >/etc/default/atoll-site
printf '[Service]\nNetworkNamespacePath=/run/netns/others\n' | systemctl edit --stdin atoll-site
systemctl enable --now atoll-site
other_box third 192.0.2.12
page 'cluster ok .* healthy.*'
password=$(atoll secret --password site.key)
page "$password"
says OK redis-cli -c -h 192.0.2.11 -p 7000 -a "$password" set hello world
is_healthy atoll-box-1
ok "the service box and the unit atoll-site form a healthy site with a third box"

is_whole() { soon says 'cluster ok .* healthy.*' compose exec box atoll status; }
sees() { says "$1" compose exec box atoll secret --password /run/secrets/site.key; }
logs_in() { redis-cli -h 192.0.2.10 -p 7000 --no-auth-warning -a "$1" ping 2>&1; }
cp site.key one.key
docker run --rm atoll secret >>site.key
cp site.key two.key
newer=$(atoll secret --password site.key)
soon says PONG logs_in "$newer"
cp one.key site.key
soon says 'NOAUTH.*' logs_in "$newer"
sed -i "\$a $(tail -n 1 two.key)" site.key
sees "$password"
mv two.key site.key
sees "$password"
compose stop box
says 0 docker wait atoll-box-1
compose start box
soon says PONG logs_in "$newer"
# The site is at risk until the unit has the new secret, too.
cp site.key /etc/atoll/site.key
systemctl reload atoll-site
is_whole
ok "the box follows its secret's file after >> and cp; after sed -i and mv, only when it restarts"

printf 'FROM atoll\nLABEL release=next\n' | docker build -t atoll -
compose up -d box
says next docker inspect -f '{{.Config.Labels.release}}' atoll-box-1
is_whole
export ATOLL_OPTIONS='--probe-port 8080'
compose up -d box
soon says 'HTTP/1.1 200 OK' http 8080 /readyz
ok "up -d box with a new image, and with ATOLL_OPTIONS"

other_box fourth 192.0.2.13
soon says cluster_known_nodes:8 redis-cli -h 192.0.2.10 -p 7000 -a "$password" cluster info
# The container ends with the box, and may take this command with it.
compose exec -T box atoll leave || [ $? = 137 ]
soon says 'This box is no longer a member.*' docker logs atoll-box-1
says '[1-9][0-9]*' docker inspect -f '{{.RestartCount}}' atoll-box-1
compose stop box
says exited docker inspect -f '{{.State.Status}}' atoll-box-1
says world redis-cli -c -h 192.0.2.11 -p 7000 -a "$password" get hello
compose rm -f box
systemctl stop atoll-site third fourth
ok "atoll leave, after which Docker starts the box again until stop box"

rm -r /var/lib/atoll/site
printf 'ATOLL_JOIN=192.0.2.11\nATOLL_OPTIONS=--bind 192.0.2.11 --plain-port 6379\n' >/etc/default/atoll-site
systemctl start atoll-site
soon says '.*run atoll found.*' journalctl -u atoll-site -o cat
atoll found
soon says OK redis-cli -h 192.0.2.11 -a "$password" set hello alone
systemctl restart atoll-site
soon says alone redis-cli -h 192.0.2.11 -a "$password" get hello
systemctl stop atoll-site
docker volume rm atoll_box
export ATOLL_JOIN=192.0.2.10
compose up -d box
soon says '.*run atoll found.*' docker logs atoll-box-1
compose exec -T box atoll found
soon says OK redis-cli -h 192.0.2.10 -p 7000 -a "$newer" set hello alone
compose restart box
soon says alone redis-cli -h 192.0.2.10 -p 7000 -a "$newer" get hello
compose rm -sf box
ok "atoll found for the unit atoll-site and for the service box; each site of one box survives a restart"

page
page
page OK
says 0 docker wait atoll-create-1
soon says cluster_known_nodes:6 redis-cli -p 7005 cluster info
ok "six nodes, joined by the service create"
compose down --volumes
page
export ATOLL_DASHBOARD=yes
compose up -d
says 0 docker wait atoll-create-1
soon says OK redis-cli -c -h 192.0.2.10 -p 7000 set world hello
says 'NOAUTH.*' env -u REDISCLI_AUTH redis-cli -h 192.0.2.10 -p 7000 ping
says hello compose exec node-7000 atoll cli -h 192.0.2.10 -c -p 7000 get world
for dashboard in $(seq 28000 28005); do says 'HTTP/1.1 200 OK' http "$dashboard" /; done
compose down
unset REDISCLI_AUTH
ok "such a cluster on 192.0.2.10, with a password and ATOLL_DASHBOARD=yes"

page
soon says '.* 192.0.2.10:7000@17000.*myself.*' redis-cli -h 192.0.2.10 -p 7000 cluster nodes
is_healthy atoll-7000
ok "a node with published ports"

eval "$(echo "$shown" | sed s/7000/7001/g) --shutdown-on-sigterm failover"
soon says OK redis-cli -p 7001 cluster addslotsrange 0 16383
says OK redis-cli -p 7000 cluster meet 192.0.2.10 7001
soon says OK redis-cli -p 7000 cluster replicate "$(redis-cli -p 7001 cluster myid)"
soon says OK redis-cli -p 7001 set hello world
soon says master_link_status:up redis-cli -p 7000 info replication
soon says '.* slave .*' redis-cli -p 7001 cluster nodes
docker stop atoll-7001
soon says world redis-cli -p 7000 get hello
ok "with --shutdown-on-sigterm failover, docker stop lets a replica take over"

[ -z "$(cat <&3)" ]
nothing_killed
ok "these were all blocks for Docker in docs/start/containers.md; the kernel killed nothing"
