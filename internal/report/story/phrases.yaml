# The wording of events, by reason or by reason and variant (see eventWordingVariant in wording.go). An event whose
# reason is missing here is shown with its own message.
#
#   tone:  loss or repair
#   rank:  importance in a forecast: users, applications, cluster or rest
#   said:  a sentence about what happened; defaults to the event's message
#   past:  what happened to the object, to follow the names of all such objects
#   next:  what will happen to the object; unset if the event immediately follows from another
#   fault: what an injected fault does to a machine, to follow the names of all such machines
#
# Placeholders such as $name stand for fields of the event. {its|their} is chosen by the number of objects.

# Nodes, and pods because of their nodes.
NodeNotReady: {tone: loss, rank: cluster, next: becomes NotReady, said: "$object is NotReady: no heartbeat received"}
NodeNotReady/OfPod: {said: $message}
NodeNotReady/Reported: {said: "$object is NotReady: $reported"}
NodeNotReady/OlderHeartbeats: {said: "$object is NotReady: no newer heartbeat received"}
NodeUnnoticed: # see syntheticEvents in timeline.go
  past: "{is|are} not marked NotReady: no controller manager is active to notice that {it is|they are} gone"
NodeReady: {tone: repair, rank: cluster, next: becomes Ready, said: "$object is Ready: $reported"}
RegisteredNode: {rank: cluster, next: joins the cluster}
NodeHasDiskPressure: {tone: loss, rank: cluster, next: reports DiskPressure, said: the kubelet reports DiskPressure}
NodeHasNoDiskPressure: {tone: repair, said: the kubelet reports no DiskPressure}
NodeHasInsufficientMemory: {tone: loss, rank: cluster, next: reports MemoryPressure, said: the kubelet reports MemoryPressure}
NodeHasSufficientMemory: {tone: repair, said: the kubelet reports no MemoryPressure}
PodsMarkedNotReady: {tone: loss}
TaintAdded: {said: taint $taint added}
TaintRemoved: {said: taint $taint removed}
TaintRemoved/NodeReady: {said: "taint $taint removed: the node is Ready again"}
TaintRemoved/NewController:
  said: "taint $taint removed: a new controller manager does not know how long the node has been silent"
TaintRemoved/AllNotReady:
  said: "taint $taint removed: all nodes are NotReady, so the fault is probably elsewhere"
TaintManagerEviction:
  tone: loss
  rank: applications
  said: "marked for deletion: it does not tolerate the taint $taint"
TaintManagerEviction/Waited: {said: "marked for deletion: its toleration of the $taint taint expired"}
TaintManagerEviction/Cancelled: {said: "stays: its deletion is cancelled"}
NodeControllerEviction: {tone: loss, rank: applications}
EvictionScheduled:
  tone: loss
  said: "to be deleted in $wait unless $related returns first: it tolerates the taint $taint for that long"
EvictionScheduled/OtherTaint: {said: "to be deleted in $wait unless $related loses the taint $taint first: it tolerates it for that long"}
EvictionScheduled/Terminating: {said: "gets an eviction timer of $wait for the taint $taint, although it is already Terminating"}
DeletionByPodGC: {rank: applications, next: is deleted by the pod garbage collector}
FullDisruption: {rank: cluster, next: "stop: all nodes are NotReady"}
FullDisruptionEnded: {}
ZoneStateChanged: {}

# Pods, their workloads and volumes.
Scheduled: {rank: applications, said: assigned to $related}
FailedScheduling: {tone: loss, said: $name}
ContainerDied: {tone: loss, rank: applications, next: exits, said: container $name exited with status $count$how}
Started: {tone: repair, rank: applications, next: starts again}
BackOff/CrashLoop: {tone: loss, said: "CrashLoopBackOff: container $name is not restarted until $wait after its exit"}
FailureEnded: {tone: repair}
Failed: {tone: loss, rank: applications, next: fails to start}
InspectFailed: {tone: loss, rank: applications, next: fails to start}
Killing: {tone: loss, rank: applications, next: "is restarted: {its probe fails|their probes fail}"}
Killing/DefinitionChanged: {next: "is restarted: {its definition has|their definitions have} changed"}
Unhealthy: {tone: loss, rank: applications, next: "fails {its probe|their probes}"}
ReadinessLost: {tone: loss, said: marked not ready} # see readinessEvents in describe_pods.go
ReadinessLost/Again: {said: marked not ready again}
ReadinessRegained: {tone: repair, said: ready again}
Preempted: {rank: applications, next: is preempted by a higher-priority pod}
EvictionRefused:
  tone: loss
  rank: applications
  next: "is not evicted: a PodDisruptionBudget blocks {it|them}"
  said: "eviction refused: PodDisruptionBudget $related needs $healthy and has $count"
EvictionRefused/NotCounted:
  said: "eviction refused: PodDisruptionBudget $related has just allowed the eviction of another pod"
FailedAttachVolume: {tone: loss, rank: applications, next: "waits for {its volume|their volumes}"}
SuccessfulAttachVolume: {rank: applications, next: "gets {its volume|their volumes}"}
FailedMount: {tone: loss, rank: applications, next: "{cannot mount its volume|cannot mount their volumes}"}
ProvisioningFailed: {tone: loss, said: "the claim gets no volume: $message"}
FailedDaemonPod: {tone: loss, said: the DaemonSet controller finds a failed pod and deletes it}
SucceededDaemonPod: {said: the DaemonSet controller finds a completed pod and deletes it}
FailedCreate: {tone: loss, rank: applications, next: cannot create pods}
WebhookFails:
  tone: loss
  rank: applications
  next: "{blocks|block} requests: {its webhook does|their webhooks do} not respond"
  said: "the webhook $name is not responding, so API servers reject the requests that it must admit"
WebhookSkipped: {tone: loss, said: "the webhook $name is not responding; its failurePolicy lets requests through unchecked"}
WebhookAnswers: # the webhook may have been back for a long time before it is called
  tone: repair
  rank: applications
  next: "{admits|admit} requests again"
  said: "the next call to the webhook $name succeeds"
Evicted:
  tone: loss
  rank: applications
  next: "is evicted by {its kubelet|their kubelets}"
  said: "evicted by the kubelet: $message"
Rejected: # any reason with which a kubelet refuses to admit a pod
  tone: loss
  rank: applications
  next: "is rejected by {its kubelet|their kubelets}"
  said: "rejected by the kubelet: $message"
JobFailing: {tone: loss}
BackoffLimitExceeded: {tone: loss, rank: applications, next: fails permanently}
DetachWaits: {said: "stays attached to $related, which is not healthy and so cannot unmount it"}
ForceDetach:
  rank: applications
  next: is detached from the failed node
  said: "detached from $related, which has not unmounted it"
Completed: {rank: applications, next: completes}
DeadlineExceeded: {rank: applications, next: "is terminated: deadline exceeded"}
ScalingReplicaSet: {}
ProgressDeadlineExceeded:
  tone: loss
  rank: applications
  next: "exceeds {its progress deadline|their progress deadlines}"
  said: "the rollout exceeds its progress deadline, but is not rolled back"
ScalingInactive: {tone: loss, rank: applications, next: cannot scale}
SuccessfulRescale: {rank: applications, next: changes the number of replicas}
SuccessfulCreate: {rank: applications, next: is created}
SuccessfulDelete: {rank: applications, next: "is deleted by {its|their} controller"}
PodGone: {tone: loss}
# The trace has no such events: see syntheticEvents in timeline.go.
PodRemoved/Confirmed:
  past: "is finally removed: {it was|they were} stuck Terminating until the kubelet confirmed the deletion"
PodRemoved/Stopped:
  past: "is finally removed: {it was|they were} Terminating but still running, because only the kubelet can stop
    {it|them}"
PodRemoved/Finalized:
  past: "is finally removed: {it was|they were} Terminating until the removal of $name"
PodRemoved/Late: {past: is finally removed}
PodRemoved/Forced:
  past: "is force-deleted, and may still be running: the kubelet has not confirmed termination"
PodRemoved/Erased:
  past: "is force-deleted: $related has no power, so its kubelet cannot confirm that {it|they} stopped"
PodRemoved/Withdrawn: {past: "stops: {its manifest is|their manifests are} gone"} # a static pod
PodRemoved/WithdrawnEarlier:
  past: "{has|have} not run for some time and {is|are} now removed from the API: {its manifest is|their manifests are} gone"
DeletedWithNamespace:
  rank: applications
  next: is deleted with the namespace $related
  past: is deleted with the namespace $related
NamespaceStuck: {tone: loss} # see namespaces.go
NamespaceRemoved: {tone: repair, said: the namespace $object is finally removed}
APIServerStopped: {tone: loss, past: is stopped by the kubelet}

# The leaders of the control plane.
LeaderElection: {rank: cluster}
LeaderElection/Acquired:
  next: becomes the active $lock
  past: "becomes active: the Lease was free"
  said: &leader the $component on $related $past
LeaderElection/Released:
  next: takes over as $lock
  past: "takes over: the previous leader exited and released its Lease"
  said: *leader
LeaderElection/Expired:
  next: takes over as $lock
  past: takes over from $name after waiting $wait for the old Lease to expire # counted from when it first read the Lease
  said: *leader
LeaderElection/ExpiredInOutage: # see withContextualWording in describe_control_plane.go
  past: takes over from $name, whose Lease expired while no API server was ready
  said: *leader
LeaderElection/ExpiredAfterAlarm:
  past: takes over from $name, now that etcd accepts writes again
  said: *leader
LeaderElection/Own: # after a restart
  next: becomes the active $lock again
  past: is active again after waiting $wait for the old Lease to expire
  said: *leader
LeaderElection/OwnAfterOutage: # see withContextualWording in describe_control_plane.go
  past: is active again, now that the API is back
  said: *leader
LeaderElection/OwnAfterAlarm:
  past: is active again, now that etcd accepts writes
  said: *leader
LeaderElection/Again: # after a restart, with the same identity
  next: becomes the active $lock again
  past: "is active again: the Lease still names it"
  said: *leader
LeaderElection/NotRenewed: # it keeps working until it exits
  next: steps down as $lock
  past: "stops: the Lease could not be renewed for $wait"
  said: *leader
LeaderElection/Overtaken:
  next: is no longer the active $lock
  past: "stops: $name has taken over"
  said: *leader
StartLimitHit: {tone: loss, rank: rest, next: "exits, and systemd stops restarting {it|them}"}
ServiceExited: {tone: loss, rank: rest, next: "exits, and systemd restarts {it|them}"}
ServiceRestarted: {tone: repair, said: systemd restarts $object}
StaticPodRestarted: {tone: repair, past: is restarted by the kubelet} # see syntheticEvents in timeline.go
Upgrading: {}
UpgradeRolledBack: {tone: loss}
VersionSkew: {}

# Members of etcd.
BecameLeader:
  tone: repair
  rank: cluster
  past: "{is elected leader|each win a separate election}"
  next: "{is elected etcd leader|each win a separate etcd election}"
SteppedDown: {tone: loss, rank: cluster, next: steps down as etcd leader}
QuorumLost: # no next: a member says so some time after its leader is gone
  tone: loss
  rank: cluster
  past: "has no leader: {it|they} cannot accept writes"
QuorumRegained: {rank: cluster, past: has a leader again} # BecameLeader is reported first
MemberReady: {tone: repair, rank: cluster, past: is serving clients, next: starts serving etcd clients}
MemberFailed: {tone: loss, rank: cluster, past: "cannot run: $message"}
MemberStopping: {}
MemberStopped: {tone: loss, rank: cluster, past: has stopped, next: stops running etcd}
MemberRemoved: {rank: cluster, next: "finds out that {it was|they were} removed from etcd"} # a new one may have its name
MembershipChanged: {}
ClusterIDMismatch:
  rank: cluster
  past: "is ignored by members of another cluster: cluster ID mismatch"
  next: is ignored by members of another etcd cluster
SnapshotApplied: {rank: rest, next: receives a snapshot from the etcd leader}
AlarmRaised:
  tone: loss
  rank: cluster
  past: "{raises|raise} the alarm $name: puts fail on all members until it is disarmed"
  next: "raises the alarm $name: etcd rejects writes"
AlarmRaised/NOSPACE: {next: "is out of space: etcd rejects writes"}
AlarmDisarmed: {tone: repair, rank: cluster, past: "has {its|their} alarm $name disarmed", next: accepts writes again}

# Writes to the API, which only ksim why shows.
Created: {said: $written created}
Updated: {said: $written updated}
Updated/Heartbeat: {said: "last heartbeat of $object that reached the API: its kubelet renewed its Lease"}
HeartbeatFailed: {said: "the kubelet on $object fails to renew its Lease"}
Updated/Lock: {said: Lease $object renewed}
Updated/binding: {said: $object bound to a node}
Updated/eviction: {said: $object gets the condition DisruptionTarget before its eviction}
Patched: {said: $written updated}
Deleted: {said: $written deleted}
Deleted/eviction: {said: "$object evicted: deleted"}
MarkedForDeletion: {said: $written marked for deletion}
MarkedForDeletion/eviction: {said: "$object evicted: marked for deletion"}

# Load balancers, requests and machines.
ServerDown:
  tone: loss
  rank: rest
  past: "gets no more requests: {its health check fails|their health checks fail}"
  next: gets no more requests from the load balancer
ServerDown/ConnectionFailed:
  past: "{is|are} skipped for $value at a time: a connection has failed"
ServerDown/FailsOpen: {next: "{also fails its health check|also fail their health checks}, so all API servers get requests"}
ServerDown/TunnelBroken: {past: "gets no more requests: the agent's tunnel {to it is|to them is} broken"}
ServerUp:
  tone: repair
  rank: rest
  past: gets requests again
  next: gets requests from the load balancer again
BecameMaster: {tone: repair, rank: cluster, next: takes over the virtual IP}
AddressYielded: {rank: rest} # two machines took it at the same moment
AddressTaken: {tone: repair, rank: cluster}
AddressDropped: {tone: loss, rank: cluster, next: drops the virtual IP}
CheckScriptFailed: {tone: loss, rank: cluster}
CheckScriptPassed: {tone: repair, rank: rest}
RequestsFail: {tone: loss}
RequestsSucceed: {tone: repair}
MachineCrashed: {fault: "{loses|lose} power"}
MachineRebooting: {fault: "{reboots|reboot}"}
MachineStarted: {rank: cluster, next: starts again, fault: "{is|are} powered on"}
MachinePaused: {fault: "{is|are} paused"}
MachineResumed: {rank: cluster, next: resumes, fault: "{resumes|resume}"}
DiskFull: {fault: "{has a full disk|have full disks}"}
MachineIsolated: {fault: "{is|are} cut off from every other machine"}
ProcessResumed: {rank: cluster, next: resumes}
