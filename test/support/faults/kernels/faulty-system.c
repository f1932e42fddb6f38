/*
 * Makes calls fail as the files in the directory $FAULTS say. A file is named after a call, and contains an error number
 * and a pattern for the path (fnmatch): "5 *.aof". Tests create and delete them while the server runs. With the ending
 * ".once", one call fails and deletes the file. Used by test/support/faults/faults.ts.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REAL(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))

static int has_rule(const char *call, const char *ending, const char *path) {
  char name[PATH_MAX], pattern[PATH_MAX];
  int error;
  snprintf(name, sizeof name, "%s/%s%s", getenv("FAULTS"), call, ending);
  FILE *rule = fopen(name, "r");
  if (rule == NULL) return 0;
  int matches = fscanf(rule, "%d %4095s", &error, pattern) == 2 &&
                fnmatch(pattern, path, FNM_EXTMATCH) == 0;
  fclose(rule);
  if (!matches || (*ending != 0 && unlink(name) != 0)) return 0;
  errno = error;
  return 1;
}

static int fails(const char *call, const char *path) {
  return has_rule(call, "", path) || has_rule(call, ".once", path);
}

/* The path of a directory ends with a slash. */
static int sync_fails(int descriptor) {
  char link[64], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (readlink(link, path, sizeof path - 2) < 0) return 0;
  if (REAL(access)(strcat(link, "/."), F_OK) == 0) strcat(path, "/");
  /* A sync waits for as long as the rule "stall" exists. */
  while (has_rule("stall", "", path)) usleep(10000);
  return fails("sync", path);
}

int fsync(int descriptor) { return sync_fails(descriptor) ? -1 : REAL(fsync)(descriptor); }

int fdatasync(int descriptor) { return sync_fails(descriptor) ? -1 : REAL(fdatasync)(descriptor); }

/* The rule "move" concerns only renames into another directory. */
int rename(const char *from, const char *to) {
  const char *slash = strrchr(to, '/');
  size_t length = slash == NULL ? 0 : (size_t)(slash - to) + 1;
  int moves = strncmp(from, to, length) != 0 || strchr(from + length, '/') != NULL;
  return fails("rename", to) || (moves && fails("move", to)) ? -1 : REAL(rename)(from, to);
}

int access(const char *path, int mode) {
  return (mode & W_OK) != 0 && fails("access", path) ? -1 : REAL(access)(path, mode);
}

int socket(int family, int type, int protocol) {
  return family == AF_INET6 && fails("ipv6", "") ? -1 : REAL(socket)(family, type, protocol);
}
