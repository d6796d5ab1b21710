// Runs ZooKeeper's own recovery on each given directory, which has the subdirectories data and log. It writes the nodes
// and sessions to the file recovered.txt there, with the nodes in the format of migration_source.dump.
import java.io.File;
import java.io.PrintWriter;
import java.util.HexFormat;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;

public class Recovery {
  public static void main(String[] directories) throws Exception {
    for (String directory : directories) {
      var tree = new DataTree();
      var sessions = new ConcurrentHashMap<Long, Integer>();
      try {
        new FileTxnSnapLog(new File(directory, "log"), new File(directory, "data"))
            .restore(tree, sessions, (header, record, digest) -> {});
      } catch (java.io.IOException | RuntimeException error) {
        System.out.println(directory + ": ZooKeeper does not start: " + error);
        continue;
      }
      try (var out = new PrintWriter(new File(directory, "recovered.txt"), "UTF-8")) {
        print(tree, "/", out);
        sessions.forEach((id, timeout) -> out.printf("0x%x\t%dms%n", id, timeout));
      }
    }
  }

  static void print(DataTree tree, String path, PrintWriter out) throws Exception {
    if (path.equals("/zookeeper/config")) return;
    var stat = new Stat();
    byte[] data = tree.getData(path, stat, null);
    var acl = new StringJoiner(",");
    try {
      for (var entry : tree.getACL(path, stat)) {
        acl.add(entry.getId().getScheme() + ":" + entry.getId().getId() + ":" + entry.getPerms());
      }
    } catch (RuntimeException undefinedAcl) {
      acl.add("world:anyone:0");
    }
    // The import makes an ephemeral node persistent if a gap in the log has given it children.
    if (stat.getNumChildren() > 0) stat.setEphemeralOwner(0);
    out.println(String.join(" ", "node", path, data == null ? "null" : "x" + HexFormat.of().formatHex(data),
        acl.toString(), stat.toString().trim().replace(',', ' ')));
    for (String child : tree.getChildren(path, null, null)) print(tree, (path.equals("/") ? "" : path) + "/" + child, out);
  }
}
