#!/busybox sh
# The first process of a guest. It mounts the disk and the shared folders, and starts /job/run.sh.
# shellcheck shell=dash
set -e
for module in /*.module; do /busybox insmod "$module" || true; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
/busybox mkdir -p /root/job /root/usr/lib/modules
/busybox mount -t 9p -o trans=virtio,msize=262144 job /root/job
/busybox mount -t 9p -o trans=virtio,msize=262144,ro modules /root/usr/lib/modules
if [ -x /root/usr/bin/systemctl ]; then exec /busybox switch_root /root /sbin/init; fi

/busybox mount --move /dev /root/dev
/busybox mount -t proc proc /root/proc
/busybox mount -t sysfs sys /root/sys
/busybox mount -t cgroup2 cgroup /root/sys/fs/cgroup
/busybox chroot /root /usr/bin/busybox --install -s /usr/bin
/busybox ip link set lo up
exec /busybox switch_root /root /bin/sh /job/run.sh
