package logline

// capnslogTemplates maps current messages to their form in v3.4 and earlier (--logger=capnslog). Each template has an
// optional level override, the package name, and the text with field names in braces.
var capnslogTemplates = map[string]string{
	"peer became active":  "rafthttp: peer {peer-id} became active",
	"added remote peer":   "rafthttp: added peer {remote-peer-id}",
	"stopped remote peer": "rafthttp: stopped peer {remote-peer-id}",
	"server error":        "etcdserver: server error: {error}",
	"alarm raised":        "etcdserver: alarm {alarm} raised by peer {from}",
	"discovery failed":    "etcdmain: {error}",
	"listener failed":     "etcdmain: {error}",
	"peer became inactive (message send to peer failed)": "" +
		"rafthttp: peer {peer-id} became inactive (message send to peer failed)",
	"established TCP streaming connection with remote peer": "" +
		"rafthttp: established a TCP streaming connection with peer {remote-peer-id} ({stream-reader-type} " +
		"reader)",
	"lost TCP streaming connection with remote peer": "" +
		"rafthttp: lost the TCP streaming connection with peer {remote-peer-id} ({stream-reader-type} " +
		"reader)",
	"stopped stream reader with remote peer": "" +
		"rafthttp: stopped streaming with peer {remote-peer-id} ({stream-reader-type} reader)",
	"starting remote peer": "" +
		"rafthttp: starting peer {remote-peer-id}...",
	"prober detected unhealthy status": "" +
		"rafthttp: health check for peer {remote-peer-id} could not connect: {error}",
	"prober found high clock drift": "" +
		"rafthttp: the clock difference against peer {remote-peer-id} is too high [{clock-drift} > 1s]",
	"request cluster ID mismatch": "" +
		"rafthttp: request cluster ID mismatch (got {remote-peer-cluster-id} want " +
		"{local-member-cluster-id})",
	"request sent was ignored by remote peer due to cluster ID mismatch": "" +
		"rafthttp: request sent was ignored (cluster ID mismatch: " +
		"peer[{remote-peer-id}]={remote-peer-cluster-id}, local={local-member-cluster-id})",
	"rejected stream from remote peer because it was removed": "" +
		"rafthttp: rejected the stream from peer {remote-peer-id-from} since it was removed",
	"starting an etcd server": "" +
		"etcdmain: etcd Version: {etcd-version}",
	"server has already been initialized": "" +
		"notice etcdmain: the server is already initialized as member before, starting as etcd member...",
	"starting local member": "" +
		"etcdserver: starting member {local-member-id} in cluster {cluster-id}",
	"restarting local member": "" +
		"etcdserver: restarting member {local-member-id} in cluster {cluster-id} at commit index " +
		"{commit-index}",
	"forcing restart member": "" +
		"etcdserver: forcing restart of member {local-member-id} in cluster {cluster-id} at commit index " +
		"{commit-index}",
	"discarding uncommitted WAL entries": "" +
		"etcdserver: discarding {number-of-discarded-entries} uncommitted WAL entries ",
	"published local member to cluster through raft": "" +
		"etcdserver: published {local-member-attributes} to cluster {cluster-id}",
	"failed to publish local member to cluster through raft": "" +
		"etcdserver: publish error: {error}",
	"ready to serve client requests": "" +
		"embed: ready to serve client requests",
	"set initial cluster version": "" +
		"notice etcdserver/membership: set the initial cluster version to {cluster-version}",
	"updated cluster version": "" +
		"notice etcdserver/membership: updated the cluster version from {from} to {to}",
	"invalid downgrade; server version is lower than determined cluster version": "" +
		"etcdserver/membership: cluster cannot be downgraded (current version: {current-server-version} is lower than " +
		"determined cluster version: {determined-cluster-version}).",
	"added member": "" +
		"etcdserver/membership: added member {added-peer-id} {added-peer-peer-urls} to cluster {cluster-id}",
	"removed member": "" +
		"etcdserver/membership: removed member {removed-remote-peer-id} from cluster {cluster-id}",
	"promote member": "" +
		"notice etcdserver/membership: promote member {promoted-member-id} in cluster {cluster-id}",
	"data-dir used by this member must be removed": "" +
		"etcdserver: the data-dir used by this member must be removed.",
	"slow fdatasync": "" +
		"wal: sync duration of {took}, expected less than {expected-duration}",
	"apply request took too long": "" +
		"etcdserver: {prefix}request {request} with result {response} took too long ({took}) to execute",
	"leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk": "" +
		"etcdserver: failed to send out heartbeat on time (exceeded the {heartbeat-interval} timeout for " +
		"{exceeded-duration}, to {to})",
	"timed out waiting for read index response (local node might have slow network)": "" +
		"etcdserver: timed out waiting for read index response (local node might have slow network)",
	"message exceeded backend quota; raising alarm": "" +
		"etcdserver: message exceeded backend quota; raising alarm",
	"triggering snapshot": "" +
		"etcdserver: start to snapshot (applied: {local-member-applied-index}, lastsnap: " +
		"{local-member-snapshot-index})",
	"saved snapshot": "" +
		"etcdserver: saved snapshot at index {snapshot-index}",
	"leadership transfer starting": "" +
		"etcdserver: {local-member-id} starts leadership transfer from {current-leader-member-id} to " +
		"{transferee-member-id}",
	"leadership transfer finished": "" +
		"etcdserver: {local-member-id} finished leadership transfer from {local-member-id} to " +
		"{transferee-member-id} (took {took})",
	"received signal; shutting down": "" +
		"notice pkg/osutil: received {signal} signal, shutting down...",
	"sent database snapshot": "" +
		"etcdserver: wrote database snapshot out [total bytes: {size}]",
	"received and saved database snapshot": "" +
		"rafthttp: received and saved database snapshot [index: {snapshot-index}, from: {remote-peer-id}] " +
		"successfully",
	"rejecting member add request; local member has not been connected to all peers, reconfigure breaks active " +
		"quorum": "etcdserver: not healthy for reconfigure, rejecting member add {requested-member-add}",
	"rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active " +
		"quorum": "etcdserver: reconfigure breaks active quorum, rejecting remove member {requested-member-remove}",
	"recognized and used environment variable": "" +
		"pkg/flags: recognized and used environment variable {variable-name}={variable-value}",
	"unrecognized environment variable": "" +
		"pkg/flags: unrecognized environment variable {environment-variable}",
	"recognized environment variable, but unused": "" +
		"pkg/flags: recognized environment variable {environment-variable}, but unused: shadowed by corresponding flag",
	"conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or " +
		"disable flag))": "pkg/flags: conflicting environment variable \"{environment-variable}\" is shadowed by corresponding " +
		"command-line flag (either unset environment variable or disable flag)",
	"loaded server configuration, other configuration command line flags and environment variables will be ignored if " +
		"provided": "etcdmain: Loading server configuration from \"{path}\". Other configuration command line flags and " +
		"environment variables will be ignored if provided.",
	"failed to open database":                    "mvcc/backend: cannot open database at {path} ({error})",
	"failed to recover v3 backend from snapshot": "etcdserver: recovering backend from snapshot error: {error}",
	"failed to read WAL, cannot be repaired":     "etcdserver: read wal error ({error}) and cannot be repaired",
	"failed to read a snap file":                 "snap: corrupted snapshot file {path}: {error}",
	"failed to list data directory":              "etcdmain: error listing data dir: {error}",
	"failed to create snapshot directory":        "etcdserver: create snapshot directory error: {error}",
	"failed to purge snap file":                  "etcdserver: failed to purge snap file {error}",
	"failed to purge wal file":                   "etcdserver: failed to purge wal file {error}",
	"failed to verify flags": "" +
		"etcdmain: error verifying flags, {error}. See 'etcd --help'.",
}
