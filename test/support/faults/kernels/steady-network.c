// A kernel that does not report changes of the network.
#include <errno.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int bind(int socket, const struct sockaddr *address, socklen_t length) {
  if (address->sa_family == AF_NETLINK && ((const struct sockaddr_nl *)address)->nl_groups != 0) {
    errno = EACCES;
    return -1;
  }
  return syscall(SYS_bind, socket, address, length);
}
