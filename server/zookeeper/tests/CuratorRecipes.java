import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/**
 * Runs Curator's recipes in three sessions. The mutex and the counter are in use all the time. For each line of its
 * input, the program checks that every recipe makes progress, and prints "ok".
 */
public class CuratorRecipes {
  private static final AtomicInteger holders = new AtomicInteger();
  private static final Set<Long> counts = ConcurrentHashMap.newKeySet();
  private static volatile int step = 0;

  private static void check(boolean condition, String what) {
    if (!condition) {
      System.err.println("failed: " + what);
      Runtime.getRuntime().halt(1);
    }
  }

  private static void await(String what, Callable<Boolean> condition) throws Exception {
    for (int attempt = 0; !condition.call(); ++attempt) {
      check(attempt < 2000, what);
      Thread.sleep(50);
    }
  }

  private static void repeatInBackground(Callable<Void> body) {
    Thread thread = new Thread(() -> {
      try {
        while (true) {
          body.call();
        }
      } catch (Exception e) {
        e.printStackTrace();
        check(false, "a recipe has thrown an exception");
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  private static class Session {
    final CuratorFramework client;
    final CuratorCache cache;
    final AtomicInteger locks = new AtomicInteger();
    final AtomicInteger increments = new AtomicInteger();
    final AtomicInteger barriers = new AtomicInteger();
    LeaderLatch latch;

    Session(String hosts) throws Exception {
      client = CuratorFrameworkFactory.newClient(hosts, 30_000, 30_000, new RetryForever(100));
      client.getConnectionStateListenable().addListener((c, state) -> check(state != ConnectionState.LOST, "session"));
      client.start();
      cache = CuratorCache.build(client, "/cache");
      cache.start();
      joinElection();
      InterProcessMutex mutex = new InterProcessMutex(client, "/mutex");
      repeatInBackground(() -> lock(mutex));
      repeatInBackground(this::increment);
    }

    void joinElection() throws Exception {
      latch = new LeaderLatch(client, "/latch");
      latch.start();
    }

    Void lock(InterProcessMutex mutex) throws Exception {
      mutex.acquire();
      check(holders.incrementAndGet() == 1, "the mutex has one holder");
      Thread.sleep(20);
      holders.decrementAndGet();
      locks.incrementAndGet();
      mutex.release();
      return null;
    }

    Void increment() throws Exception {
      AtomicValue<Long> result = new DistributedAtomicLong(client, "/counter", new RetryForever(10)).increment();
      check(result.succeeded() && counts.add(result.postValue()), "the counter returns each value once");
      increments.incrementAndGet();
      Thread.sleep(50);
      return null;
    }

    Void passBarrier() throws Exception {
      int next = barriers.get() + 1;
      await("the barrier is set", () -> client.checkExists().forPath("/cache/" + (next - 1)) != null);
      new DistributedBarrier(client, "/barrier-" + next).waitOnBarrier();
      check(step >= next, "the barrier holds until it is removed");
      barriers.set(next);
      return null;
    }
  }

  /** Sets the barrier of the next step, and announces it with a new node in the cache. */
  private static void prepareNextStep(CuratorFramework client) throws Exception {
    new DistributedBarrier(client, "/barrier-" + (step + 1)).setBarrier();
    client.create().idempotent().creatingParentsIfNeeded().forPath("/cache/" + step);
  }

  private static void runStep(List<Session> sessions) throws Exception {
    CuratorFramework client = sessions.get(++step % sessions.size()).client;
    new DistributedBarrier(client, "/barrier-" + step).removeBarrier();
    prepareNextStep(client);
    for (Session session : sessions) {
      int locks = session.locks.get();
      int increments = session.increments.get();
      await("each session gets the mutex", () -> session.locks.get() > locks + 1);
      await("each session increments", () -> session.increments.get() > increments + 1);
      await("each session passes the barrier", () -> session.barriers.get() == step);
      await("each cache has all nodes", () -> session.cache.size() == step + 2);
    }
    await("one session leads", () -> sessions.stream().filter(session -> session.latch.hasLeadership()).count() == 1);
    Session leader = sessions.stream().filter(session -> session.latch.hasLeadership()).findAny().get();
    leader.latch.close();
    leader.joinElection();
    await("another session leads", () -> sessions.stream().anyMatch(s -> s != leader && s.latch.hasLeadership()));
    // Curator watches /zookeeper/config, which must not make it forget a server.
    check(client.getZookeeperClient().getCurrentConnectionString().split(",").length == 3, "three servers are known");
  }

  public static void main(String[] arguments) throws Exception {
    List<Session> sessions = new ArrayList<>();
    for (int i = 0; i < 3; ++i) {
      sessions.add(new Session(arguments[0]));
    }
    prepareNextStep(sessions.get(0).client);
    sessions.forEach(session -> repeatInBackground(session::passBarrier));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    while (input.readLine() != null) {
      runStep(sessions);
      System.out.println("ok");
    }
    Runtime.getRuntime().halt(0);
  }
}
