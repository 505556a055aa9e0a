package controlplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models client-go's resource locks (tools/leaderelection/resourcelock, v0.17 to v0.36).

// LeaderElectionRecord is the content of a leader election lock, independent of the kind of object that stores it.
type LeaderElectionRecord struct {
	HolderIdentity string
	LeaseDuration  time.Duration
	AcquireTime    time.Time
	RenewTime      time.Time
	Transitions    int
}

// lockState is the result of reading a lock.
type lockState struct {
	record          LeaderElectionRecord
	secondaryRecord LeaderElectionRecord // the record in a multiLock's secondary object
	writeEvent      sim.EventID          // trace event of the write that produced the record
	found           bool
}

// equal compares two lock states as client-go does. client-go compares the records as JSON, where times have a
// precision of one second.
func (s *lockState) equal(other *lockState) bool {
	return s.found == other.found && s.record.truncateToSeconds() == other.record.truncateToSeconds() &&
		s.secondaryRecord.truncateToSeconds() == other.secondaryRecord.truncateToSeconds()
}

func (r LeaderElectionRecord) truncateToSeconds() LeaderElectionRecord {
	r.AcquireTime, r.RenewTime = r.AcquireTime.Truncate(time.Second), r.RenewTime.Truncate(time.Second)
	return r
}

// requestTimeLimits bounds a series of requests with a per-request timeout and an overall deadline. A deadline of unsetTime means
// there is none.
type requestTimeLimits struct {
	timeout  time.Duration
	deadline sim.Time
}

// timeoutAt returns the timeout for a request sent at now, or false if the deadline has passed.
func (l requestTimeLimits) timeoutAt(now sim.Time) (time.Duration, bool) {
	if l.deadline == unsetTime {
		return l.timeout, true
	}
	left := l.deadline.Sub(now)
	if l.timeout >= 0 {
		left = min(left, l.timeout)
	}
	return left, left > 0
}

// resourceLock stores a LeaderElectionRecord in one or two API objects.
type resourceLock interface {
	get(p *sim.Proc, limit requestTimeLimits) (lockState, error)
	create(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error
	// update overwrites the object last returned by get, create or update. It returns a conflict error if the object has
	// changed since.
	update(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error
	lastWrite() sim.EventID
	objectLocks() []*objectLock
}

// unknownLeader is the holder that a multi-lock reports when its two objects disagree (resourcelock/multilock.go).
const unknownLeader = "leaderelection.k8s.io/unknown"

// LeaderAnnotation is the annotation in which Endpoints and ConfigMap locks store the LeaderElectionRecord
// (resourcelock/interface.go).
const LeaderAnnotation = "control-plane.alpha.kubernetes.io/leader"

// ValidateLockType returns client-go's error if the release does not support the configured lock type.
func (c *LeaderElectionConfig) ValidateLockType() error {
	annotated := c.ResourceLock == "endpoints" || c.ResourceLock == "configmaps"
	multi := c.ResourceLock == "endpointsleases" || c.ResourceLock == "configmapsleases"
	switch {
	case !c.Enabled:
		return nil
	case c.OnlyLeaseLocks && c.ResourceLock != "leases":
		return errors.New(`resourceLock value must be "leases"`)
	case annotated && !c.AnnotationLocks:
		return fmt.Errorf("%s lock is removed, migrate to %[1]sleases", c.ResourceLock)
	case annotated, multi && c.SupportsMultiLocks, c.ResourceLock == "leases" && c.SupportsLeaseLocks:
		return nil
	}
	return fmt.Errorf("Invalid lock-type %s", c.ResourceLock) //nolint:staticcheck // client-go's text
}

func newResourceLock(client api.Client, config *LeaderElectionConfig, identity string) (resourceLock, error) {
	key := api.Key{Namespace: config.Namespace, Name: config.Name}
	leases := &objectLock{client: client, key: key, resource: api.Leases, readRecord: electionRecordFromLease, writeRecord: writeRecordToLease}
	annotated := func(r *api.Resource) *objectLock {
		return &objectLock{client: client, key: key, resource: r, readRecord: electionRecordFromAnnotation, writeRecord: writeRecordToAnnotation}
	}
	switch config.ResourceLock {
	case "endpoints":
		return annotated(api.Endpoints), config.ValidateLockType()
	case "configmaps":
		return annotated(api.ConfigMaps), config.ValidateLockType()
	case "endpointsleases":
		return &multiLock{annotated(api.Endpoints), leases, identity}, config.ValidateLockType()
	case "configmapsleases":
		return &multiLock{annotated(api.ConfigMaps), leases, identity}, config.ValidateLockType()
	}
	return leases, config.ValidateLockType()
}

// objectLock is a resourceLock that stores the record in a single object.
type objectLock struct {
	client          api.Client
	key             api.Key
	resource        *api.Resource
	readRecord      func(api.Object) LeaderElectionRecord
	writeRecord     func(api.Object, LeaderElectionRecord)
	lastKnownObject api.Object
}

func (l *objectLock) objectLocks() []*objectLock { return []*objectLock{l} }

// object returns the last known lock object, or an empty object with the lock's name.
func (l *objectLock) object() api.Object {
	if l.lastKnownObject != nil {
		return l.lastKnownObject
	}
	return l.newObject()
}

func (l *objectLock) newObject() api.Object {
	object := l.resource.New()
	object.SetNamespace(l.key.Namespace)
	object.SetName(l.key.Name)
	return object
}

func (l *objectLock) lastWrite() sim.EventID {
	if l.lastKnownObject == nil {
		return 0
	}
	return api.TraceEventOfWrite(l.client.Scope().Kernel(), l.lastKnownObject)
}

func (l *objectLock) get(p *sim.Proc, limit requestTimeLimits) (lockState, error) {
	object, err := l.doRequest(p, api.Get, nil, limit)
	if err != nil {
		return lockState{}, err
	}
	l.lastKnownObject = object
	return lockState{record: l.readRecord(l.lastKnownObject), writeEvent: l.lastWrite(), found: true}, nil
}

func (l *objectLock) create(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error {
	object := l.newObject()
	l.writeRecord(object, record)
	return l.sendWrite(p, api.Create, object, limit)
}

func (l *objectLock) update(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error {
	if l.lastKnownObject == nil {
		return fmt.Errorf("%s not initialized, call get or create first", l.resource.Singular)
	}
	object := api.ShallowCopy(l.lastKnownObject)
	l.writeRecord(object, record)
	return l.sendWrite(p, api.Update, object, limit)
}

func (l *objectLock) sendWrite(p *sim.Proc, verb api.Verb, object api.Object, limit requestTimeLimits) error {
	answer, err := l.doRequest(p, verb, object, limit)
	if err == nil {
		l.lastKnownObject = answer
	}
	return err
}

func (l *objectLock) doRequest(p *sim.Proc, verb api.Verb, object api.Object, limit requestTimeLimits) (api.Object, error) {
	within, ok := limit.timeoutAt(p.Now())
	if !ok {
		return nil, sim.ErrTimeout
	}
	answer, err := l.client.Do(p, &api.Request{Verb: verb, Resource: l.resource, Namespace: l.key.Namespace, Name: l.key.Name,
		Object: object, Timeout: within})
	if err != nil {
		return nil, err
	}
	return answer.Object, nil
}

func electionRecordFromLease(object api.Object) LeaderElectionRecord {
	lease, ok := object.(*coordinationv1.Lease)
	sim.Assert(ok, "a lease lock holds a %T", object)
	var record LeaderElectionRecord
	spec := &lease.Spec
	if spec.HolderIdentity != nil {
		record.HolderIdentity = *spec.HolderIdentity
	}
	if spec.LeaseDurationSeconds != nil {
		record.LeaseDuration = time.Duration(*spec.LeaseDurationSeconds) * time.Second
	}
	if spec.LeaseTransitions != nil {
		record.Transitions = int(*spec.LeaseTransitions)
	}
	if spec.AcquireTime != nil {
		record.AcquireTime = spec.AcquireTime.UTC()
	}
	if spec.RenewTime != nil {
		record.RenewTime = spec.RenewTime.UTC()
	}
	return record
}

// LockHolder returns the holder identity recorded in a lock object, or "" if there is none.
func LockHolder(object api.Object) string {
	if _, ok := object.(*coordinationv1.Lease); ok {
		return electionRecordFromLease(object).HolderIdentity
	}
	return electionRecordFromAnnotation(object).HolderIdentity
}

func writeRecordToLease(object api.Object, record LeaderElectionRecord) {
	lease, ok := object.(*coordinationv1.Lease)
	sim.Assert(ok, "a lease lock holds a %T", object)
	holder := record.HolderIdentity
	seconds := int32(record.LeaseDuration / time.Second)
	transitions := int32(record.Transitions)
	lease.Spec.HolderIdentity = &holder
	lease.Spec.LeaseDurationSeconds = &seconds
	lease.Spec.LeaseTransitions = &transitions
	lease.Spec.AcquireTime = &metav1.MicroTime{Time: record.AcquireTime}
	lease.Spec.RenewTime = &metav1.MicroTime{Time: record.RenewTime}
}

// electionRecordJSON is the JSON form of a LeaderElectionRecord in an annotation (resourcelock.LeaderElectionRecord).
type electionRecordJSON struct {
	HolderIdentity       string      `json:"holderIdentity"`
	LeaseDurationSeconds int         `json:"leaseDurationSeconds"`
	AcquireTime          metav1.Time `json:"acquireTime"`
	RenewTime            metav1.Time `json:"renewTime"`
	LeaderTransitions    int         `json:"leaderTransitions"`
}

func electionRecordFromAnnotation(object api.Object) LeaderElectionRecord {
	var a electionRecordJSON
	text := object.GetAnnotations()[LeaderAnnotation]
	if text == "" || json.Unmarshal([]byte(text), &a) != nil {
		return LeaderElectionRecord{}
	}
	return LeaderElectionRecord{HolderIdentity: a.HolderIdentity,
		LeaseDuration: time.Duration(a.LeaseDurationSeconds) * time.Second,
		AcquireTime:   a.AcquireTime.UTC(), RenewTime: a.RenewTime.UTC(), Transitions: a.LeaderTransitions}
}

func writeRecordToAnnotation(object api.Object, record LeaderElectionRecord) {
	text, err := json.Marshal(electionRecordJSON{HolderIdentity: record.HolderIdentity,
		LeaseDurationSeconds: int(record.LeaseDuration / time.Second), AcquireTime: metav1.NewTime(record.AcquireTime),
		RenewTime: metav1.NewTime(record.RenewTime), LeaderTransitions: record.Transitions})
	sim.Assert(err == nil, "cannot encode a lock record: %v", err)
	annotations := map[string]string{LeaderAnnotation: string(text)}
	for key, value := range object.GetAnnotations() { // any order: entries are copied into another map
		if key != LeaderAnnotation {
			annotations[key] = value
		}
	}
	object.SetAnnotations(annotations)
	if endpoints, ok := object.(*corev1.Endpoints); ok { //nolint:staticcheck // the lock of releases before v1.20
		endpoints.Subsets = nil
	}
}

// multiLock writes the record to two objects, so that components of releases with different lock types can compete
// (v1.17 to v1.26).
type multiLock struct {
	primary, secondary *objectLock
	identity           string // identity of this candidate
}

func (l *multiLock) objectLocks() []*objectLock { return []*objectLock{l.primary, l.secondary} }
func (l *multiLock) lastWrite() sim.EventID     { return l.primary.lastWrite() }

func (l *multiLock) get(p *sim.Proc, limit requestTimeLimits) (lockState, error) {
	state, err := l.primary.get(p, limit)
	if err != nil {
		return state, err
	}
	secondary, err := l.secondary.get(p, limit)
	if apierrors.IsNotFound(err) && state.record.HolderIdentity != l.identity {
		return state, nil // the lock is held by a client of an older release
	}
	if err != nil {
		return state, err
	}
	state.secondaryRecord = secondary.record
	if state.record.HolderIdentity != secondary.record.HolderIdentity {
		state.record.HolderIdentity = unknownLeader
	}
	return state, nil
}

func (l *multiLock) create(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error {
	err := l.primary.create(p, record, limit)
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return l.secondary.create(p, record, limit)
}

func (l *multiLock) update(p *sim.Proc, record LeaderElectionRecord, limit requestTimeLimits) error {
	if err := l.primary.update(p, record, limit); err != nil {
		return err
	}
	if _, err := l.secondary.get(p, limit); apierrors.IsNotFound(err) {
		return l.secondary.create(p, record, limit)
	}
	return l.secondary.update(p, record, limit)
}
