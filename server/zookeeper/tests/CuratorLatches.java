import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.retry.RetryForever;

/**
 * Runs two LeaderLatches in sessions of their own, and prints "ok" once one leads. After a line of input, it waits until
 * both latches have nodes of new sessions and the former nodes are gone. It then prints how many latches lead, or
 * "both" if two have ever led at once.
 */
public class CuratorLatches {
  private static final CuratorFramework[] clients = new CuratorFramework[2];
  private static final LeaderLatch[] latches = new LeaderLatch[2];
  private static boolean haveBothLed = false;

  private static int countLeaders() {
    int count = (latches[0].hasLeadership() ? 1 : 0) + (latches[1].hasLeadership() ? 1 : 0);
    haveBothLed |= count == 2;
    return count;
  }

  private static long sessionOf(int index) throws Exception {
    return clients[index].getZookeeperClient().getZooKeeper().getSessionId();
  }

  private static boolean hasStartedAnew(int index, long formerSession, String formerNode) {
    try {
      var zookeeper = clients[index].getZookeeperClient().getZooKeeper();
      String node = latches[index].getOurPath();
      return zookeeper.getState().isConnected() && sessionOf(index) != formerSession && node != null
          && !node.equals(formerNode) && zookeeper.exists(formerNode, false) == null;
    } catch (Exception disconnected) {
      return false;
    }
  }

  public static void main(String[] arguments) throws Exception {
    int timeoutMillis = Integer.parseInt(arguments[1]);
    long[] sessions = new long[2];
    String[] nodes = new String[2];
    for (int i = 0; i < 2; ++i) {
      clients[i] = CuratorFrameworkFactory.newClient(arguments[0], timeoutMillis, timeoutMillis, new RetryForever(200));
      clients[i].start();
      latches[i] = new LeaderLatch(clients[i], "/latch");
      latches[i].start();
      while ((nodes[i] = latches[i].getOurPath()) == null) Thread.sleep(50);
      sessions[i] = sessionOf(i);
    }
    while (countLeaders() == 0) Thread.sleep(50);
    System.out.println("ok");
    System.in.read();
    // The second leader would follow the removal of the former nodes by a round trip, so the count must last.
    for (int calmRounds = 0; calmRounds < 40 && !haveBothLed; Thread.sleep(50)) {
      boolean isCalm = countLeaders() > 0 && hasStartedAnew(0, sessions[0], nodes[0])
          && hasStartedAnew(1, sessions[1], nodes[1]);
      calmRounds = isCalm ? calmRounds + 1 : 0;
    }
    int leaders = countLeaders();
    System.out.println(haveBothLed ? "both" : String.valueOf(leaders));
    Runtime.getRuntime().halt(0);
  }
}
