// This program uses ZooKeeper's C client. For each line of its input, it writes, waits for a watch event, checks that
// its session is alive, and prints "ok".
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

#define CHECK(condition)                                         \
  do {                                                           \
    if (!(condition)) {                                          \
      fprintf(stderr, "line %d: %s\n", __LINE__, #condition);    \
      exit(1);                                                   \
    }                                                            \
  } while (0)

// Repeats `call` while the connection is down, and stores its last result in `result`.
#define RETRY(result, call) \
  while (((result) = (call)) == ZCONNECTIONLOSS || (result) == ZOPERATIONTIMEOUT) usleep(50000)

static sem_t changes;

static void OnEvent(zhandle_t* handle, int type, int state, const char* path, void* context) {
  CHECK(state != ZOO_EXPIRED_SESSION_STATE);
  if (type == ZOO_CHANGED_EVENT) sem_post(&changes);
}

// Sets a watch, which the client must restore if it reconnects before the next step.
static void CheckAndWatch(zhandle_t* handle, int version) {
  struct Stat stat;
  int result;
  RETRY(result, zoo_exists(handle, "/held", 1, &stat));
  CHECK(result == ZOK && stat.version == version && stat.numChildren == 0);
  CHECK(stat.ephemeralOwner == zoo_client_id(handle)->client_id);
}

static void Write(zhandle_t* handle, int version) {
  zoo_op_t steps[2];
  zoo_op_result_t results[2];
  char path[64];
  int result;
  zoo_set_op_init(&steps[0], "/held", "data", 4, version, NULL);
  zoo_create_op_init(&steps[1], "/steps/", NULL, -1, &ZOO_CREATOR_ALL_ACL, ZOO_SEQUENCE, path, sizeof path);
  // If the response is lost, the repeated transaction fails with a bad version.
  RETRY(result, zoo_multi(handle, 2, steps, results));
  CHECK(result == ZOK || result == ZBADVERSION);

  struct String_vector children;
  RETRY(result, zoo_get_children(handle, "/steps", 0, &children));
  CHECK(result == ZOK && children.count == version + 1);
  deallocate_String_vector(&children);
}

int main(int argc, char** argv) {
  CHECK(argc == 2);
  sem_init(&changes, 0, 0);
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  zhandle_t* handle = zookeeper_init(argv[1], OnEvent, 30000, NULL, NULL, 0);
  CHECK(handle != NULL);
  CHECK(zoo_add_auth(handle, "digest", "ann:1", 5, NULL, NULL) == ZOK);
  CHECK(zoo_create(handle, "/steps", NULL, -1, &ZOO_CREATOR_ALL_ACL, 0, NULL, 0) == ZOK);
  CHECK(zoo_create(handle, "/held", NULL, -1, &ZOO_CREATOR_ALL_ACL, ZOO_EPHEMERAL, NULL, 0) == ZOK);
  CheckAndWatch(handle, 0);
  char line[64];
  for (int version = 0; fgets(line, sizeof line, stdin) != NULL; ++version) {
    Write(handle, version);
    sem_wait(&changes);
    CheckAndWatch(handle, version + 1);
    CHECK(sem_trywait(&changes) != 0);
    puts("ok");
    fflush(stdout);
  }
  CHECK(zookeeper_close(handle) == ZOK);
  return 0;
}
