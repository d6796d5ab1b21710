// Logs in as its JAAS file says, creates a node that only it may use, and prints that node's ACL or the error.
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class SaslClient {
  public static void main(String[] arguments) throws Exception {
    var finished = new CountDownLatch(1);
    var client = new ZooKeeper(arguments[0], 40_000, event -> {
      if (event.getState() == KeeperState.SaslAuthenticated || event.getState() == KeeperState.AuthFailed) {
        System.out.println(event.getState());
        finished.countDown();
      }
    });
    finished.await();
    try {
      String path = client.create("/own", null, ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT_SEQUENTIAL);
      var acl = client.getACL(path, null);
      client.setACL(path, acl, -1);
      System.out.println(acl.get(0).getId().getScheme() + ":" + acl.get(0).getId().getId());
    } catch (KeeperException error) {
      System.out.println("refused");
    }
    System.exit(0);
  }
}
