# A member of a replicated key-value store. The keys are the flags that `lockstepd --help` explains.
#
# As it stands: a store of one member, for clients on this machine. For several, say who they all are before the first
# start; later ones are added (`etcdctl member add`), never by a longer list here.

name: m1
data-dir: @STATE@/lockstep

# Where clients are listened for, and where they are told to come.
listen-client-urls: http://localhost:2379
advertise-client-urls: http://localhost:2379

# Where the other members are listened for, and where they reach this one.
listen-peer-urls: http://localhost:2380
initial-advertise-peer-urls: http://localhost:2380

# The members that found the cluster, the same list on all of them: m1=http://host1:2380,m2=http://host2:2380,...
initial-cluster: m1=http://localhost:2380
# `existing` on a member that was added to a cluster that is there.
initial-cluster-state: new
# Another one for each cluster.
initial-cluster-token: lockstep

# Over http:// everybody is let in. With https:// URLs:
#client-transport-security:
#  cert-file: @CONFIGURATION@/lockstep/server.crt
#  key-file: @CONFIGURATION@/lockstep/server.key
#  trusted-ca-file: @CONFIGURATION@/lockstep/clients-ca.crt
#peer-transport-security:
#  cert-file: @CONFIGURATION@/lockstep/member.crt
#  key-file: @CONFIGURATION@/lockstep/member.key
#  trusted-ca-file: @CONFIGURATION@/lockstep/members-ca.crt

# Also serve ZooKeeper's clients. Only ACLs protect znodes: etcd's users and roles do not apply to them.
#zookeeper-client-port: 2181
#zookeeper-client-address: 127.0.0.1
# The secure port uses the certificates of client-transport-security.
#zookeeper-secure-client-port: 2281
#zookeeper-4lw-commands-whitelist: [srvr, ruok, mntr]
