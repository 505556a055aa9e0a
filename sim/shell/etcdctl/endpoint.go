package etcdctl

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"ksim/sim"
	"ksim/sim/raft"
)

// Models etcdctl endpoint (ctlv3/command/ep_command.go, v3.6).

func (c *invocation) endpointCommand() *command {
	cmd := &command{Use: "endpoint <subcommand>", Short: "Endpoint related commands"}
	cluster := cmd.PersistentFlags().Bool("cluster", false, "use all endpoints from the cluster member list")
	hash := &command{Use: "hashkv", Short: "Prints the KV history hash for each endpoint in --endpoints"}
	revision := hash.PersistentFlags().Int64("rev", 0, "maximum revision to hash (default: latest revision)")
	hash.Run = c.wrapCobraRun(func(cmd *command, _ []string) error { return c.endpointHash(cmd, *cluster, *revision) })
	cmd.AddCommand(hash,
		&command{Use: "health", Short: "Checks the healthiness of endpoints specified in `--endpoints` flag",
			Run: c.wrapCobraRun(func(cmd *command, _ []string) error { return c.endpointHealth(cmd, *cluster) })},
		&command{Use: "status", Short: "Prints out the status of endpoints specified in `--endpoints` flag",
			Long: `When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
The items in the lists are endpoint, ID, version, db size, is leader, is learner, raft term, raft index, ` +
				"raft applied index, errors.\n",
			Run: c.wrapCobraRun(func(cmd *command, _ []string) error { return c.endpointStatus(cmd, *cluster) })})
	return cmd
}

// endpoints returns the endpoints to query individually: those from --endpoints or, with --cluster, the client URLs of
// all members.
func (c *invocation) endpoints(s *clientSpec, cluster bool) ([]string, error) {
	if !cluster {
		return s.endpoints, nil
	}
	client := c.dial(s, s.endpoints...)
	defer client.Close()
	r, err := sendRequest[*raft.MemberListResponse](c, client, &raft.MemberListRequest{Linearizable: c.etcdMinorVersion >= 5},
		c.globalFlags.commandTimeout)
	if err != nil {
		return nil, fmt.Errorf("failed to fetch endpoints from etcd cluster member list: %w", err)
	}
	var list []string
	for _, m := range r.Members {
		list = append(list, m.ClientURLs...)
	}
	return list, nil
}

// forEachEndpoint sends request to each endpoint in turn and passes each result to handle. lastErr is the last request
// error; setupErr means that the endpoints could not be determined.
func forEachEndpoint[R any](c *invocation, cmd *command, cluster bool, request any,
	handle func(endpoint string, answer R, took time.Duration, err error)) (lastErr error, setupErr error) {
	s, err := c.buildClientSpec(cmd)
	if err != nil {
		return nil, err
	}
	endpoints, err := c.endpoints(s, cluster)
	if err != nil {
		return nil, err
	}
	for _, endpoint := range endpoints {
		client := c.dial(s, endpoint)
		began := c.proc.Now()
		r, err := sendRequest[R](c, client, request, c.globalFlags.commandTimeout)
		client.Close()
		if err != nil {
			lastErr = err
		}
		handle(endpoint, r, c.proc.Now().Sub(began), err)
	}
	return lastErr, nil
}

func (c *invocation) endpointStatus(cmd *command, cluster bool) error {
	list := &endpointStatusList{etcdMinorVersion: c.etcdMinorVersion}
	last, err := forEachEndpoint(c, cmd, cluster, &raft.StatusRequest{},
		func(endpoint string, r *raft.StatusResponse, _ time.Duration, err error) {
			if err != nil {
				c.Failf(0, "Failed to get the status of endpoint %s (%v)", endpoint, err)
				return
			}
			list.statuses = append(list.statuses, endpointStatusResult{endpoint, r})
		})
	if err != nil {
		return err
	}
	if err := c.printResult(list); err != nil || last == nil {
		return err
	}
	return &statusError{exitError, nil}
}

func (c *invocation) endpointHash(cmd *command, cluster bool, revision int64) error {
	list := endpointHashList{hasRevision: c.etcdMinorVersion >= 6}
	last, err := forEachEndpoint(c, cmd, cluster, &raft.HashKVRequest{Revision: revision},
		func(endpoint string, r *raft.HashKVResponse, _ time.Duration, err error) {
			if err != nil {
				c.Failf(0, "Failed to get the hash of endpoint %s (%v)", endpoint, err)
				return
			}
			list.hashes = append(list.hashes, endpointHashResult{endpoint, r})
		})
	if err != nil {
		return err
	}
	if err := c.printResult(list); err != nil {
		return err
	}
	return last
}

// endpointHealth checks all endpoints concurrently by reading a key and listing alarms. Results are printed in order of
// arrival.
func (c *invocation) endpointHealth(cmd *command, cluster bool) error {
	s, err := c.buildClientSpec(cmd)
	if err != nil {
		return err
	}
	endpoints, err := c.endpoints(s, cluster)
	if err != nil {
		return err
	}
	s.loggerName = "client"
	answers := sim.NewQueue[endpointHealthResult](c.proc.Kernel())
	for _, endpoint := range endpoints {
		c.process.Go("health", func(p *sim.Proc) { answers.Put(c.healthOf(p, s, endpoint)) })
	}
	var list endpointHealthList
	unhealthy := false
	for range endpoints {
		h, _ := answers.Get(c.proc, sim.NoTimeout)
		list = append(list, h)
		unhealthy = unhealthy || h.Error != ""
	}
	if err := c.printResult(list); err != nil {
		return err
	}
	if unhealthy {
		return exitErrorf(exitError, "unhealthy cluster")
	}
	return nil
}

func (c *invocation) healthOf(p *sim.Proc, s *clientSpec, endpoint string) endpointHealthResult {
	client := c.dial(s, endpoint)
	// Old clients connect before the first request. Of the etcd versions that kubeadm installs, v3.3.10 is the last that does: v3.3.15
	// already has the v3.4 client.
	if c.etcdMinorVersion < 3 || c.version == "3.3.10" {
		if err := c.waitConnected(p, client); err != nil {
			return endpointHealthResult{Endpoint: endpoint, Error: err.Error(), unreachable: true}
		}
	}
	began := p.Now()
	deadline := began.Add(c.globalFlags.commandTimeout)
	_, err := client.Range(p, &raft.RangeRequest{Key: []byte("health")}, c.globalFlags.commandTimeout)
	h := endpointHealthResult{Endpoint: endpoint, Took: p.Now().Sub(began).String()}
	if err != nil {
		h.Error = err.Error()
		return h
	}
	r, err := client.Alarm(p, &raft.AlarmRequest{}, deadline.Sub(p.Now()))
	switch {
	case c.etcdMinorVersion < 5: // before v3.5, alarms do not make an endpoint unhealthy
	case err != nil:
		h.Error = "Unable to fetch the alarm list"
	case len(r.Alarms) > 0:
		h.Error = "Active Alarm(s): "
		for _, a := range r.Alarms {
			h.Error += a.Alarm.String() + " "
		}
	}
	h.Health = h.Error == ""
	return h
}

// Results of the endpoint subcommands.
type (
	endpointHealthResult struct {
		Endpoint string `json:"endpoint"`
		Health   bool   `json:"health"`
		Took     string `json:"took"`
		Error    string `json:"error,omitempty"`

		unreachable bool
	}
	endpointHealthList []endpointHealthResult
	endpointHashResult struct {
		endpoint string
		*raft.HashKVResponse
	}
	endpointHashList struct {
		hashes      []endpointHashResult
		hasRevision bool // whether to print the revision at which the hash was computed
	}
	endpointStatusResult struct {
		endpoint string
		*raft.StatusResponse
	}
	endpointStatusList struct {
		statuses         []endpointStatusResult
		etcdMinorVersion int
	}
)

func (list endpointHealthList) table() (header []string, rows [][]string) {
	for _, h := range list {
		rows = append(rows, []string{h.Endpoint, strconv.FormatBool(h.Health), h.Took, h.Error})
	}
	return []string{"endpoint", "health", "took", "error"}, rows
}

func (list endpointHealthList) printSimple(c *invocation) {
	for _, h := range list {
		switch {
		case h.Error == "" && c.versionAtLeast("3.3.14") && c.etcdMinorVersion < 5: // these releases report success on standard error
			c.Failf(0, "%s is healthy: successfully committed proposal: took = %s", h.Endpoint, h.Took)
		case h.Error == "":
			c.Printf("%s is healthy: successfully committed proposal: took = %s\n", h.Endpoint, h.Took)
		case h.unreachable:
			c.Failf(0, "%s is unhealthy: failed to connect: %s", h.Endpoint, h.Error)
		default:
			c.Failf(0, "%s is unhealthy: failed to commit proposal: %s", h.Endpoint, h.Error)
		}
	}
}

func (list endpointHealthList) printFields(c *invocation) {
	for _, h := range list {
		c.Printf("\"Endpoint\" : %q\n\"Health\" : %t\n\"Took\" : %s\n\"Error\" : %s\n\n", h.Endpoint, h.Health, h.Took,
			h.Error)
	}
}

func (list endpointHealthList) jsonValue() any { return list }

func (list endpointHashList) table() (header []string, rows [][]string) {
	header = []string{"endpoint", "hash"}
	if list.hasRevision {
		header = append(header, "hash_revision")
	}
	for _, h := range list.hashes {
		row := []string{h.endpoint, fmt.Sprint(h.Hash), fmt.Sprint(h.HashRevision)}
		rows = append(rows, row[:len(header)])
	}
	return header, rows
}

func (list endpointHashList) printSimple(c *invocation) { c.printRows(list) }

func (list endpointHashList) printFields(c *invocation) {
	for _, h := range list.hashes {
		c.printHeaderFields(toHeaderJSON(h.Header))
		c.Printf("\"Endpoint\" : %q\n\"Hash\" : %d\n", h.endpoint, h.Hash)
		if list.hasRevision {
			c.Printf("\"HashRevision\" : %d\n", h.HashRevision)
		}
		c.Printf("\n")
	}
}

func (list endpointHashList) jsonValue() any {
	type answer struct {
		Header          responseHeaderJSON `json:"header,omitempty"`
		Hash            uint32             `json:"hash,omitempty"`
		CompactRevision int64              `json:"compact_revision,omitempty"`
		HashRevision    int64              `json:"hash_revision,omitempty"`
	}
	type entry struct {
		Endpoint string
		HashKV   answer
	}
	var all []entry
	for _, h := range list.hashes {
		a := answer{toHeaderJSON(h.Header), h.Hash, h.CompactRevision, 0}
		if list.hasRevision {
			a.HashRevision = h.HashRevision
		}
		all = append(all, entry{h.endpoint, a})
	}
	return all
}

func (list *endpointStatusList) table() (header []string, rows [][]string) {
	columns := func(s *endpointStatusResult) (row [][2]string) {
		add := func(since int, name string, value any) {
			if list.etcdMinorVersion >= since {
				row = append(row, [2]string{name, fmt.Sprint(value)})
			}
		}
		size := func(n int64) string { return humanize.Bytes(uint64(n)) }
		add(0, "endpoint", s.endpoint)
		add(0, "ID", fmt.Sprintf("%x", s.Header.MemberID))
		add(0, "version", s.Version)
		add(6, "storage version", s.StorageVersion)
		add(0, "db size", size(s.DBSize))
		add(6, "in use", size(s.DBSizeInUse))
		add(6, "percentage not in use", fmt.Sprintf("%d%%", 100-s.DBSizeInUse*100/max(s.DBSize, 1)))
		add(6, "quota", size(s.DBSizeQuota))
		add(0, "is leader", s.Leader == s.Header.MemberID)
		add(4, "is learner", s.IsLearner)
		add(0, "raft term", s.RaftTerm)
		add(0, "raft index", s.RaftIndex)
		add(4, "raft applied index", s.RaftAppliedIndex)
		add(4, "errors", strings.Join(s.Errors, ", "))
		add(6, "downgrade target version", "")
		add(6, "downgrade enabled", false)
		return row
	}
	for _, column := range columns(&endpointStatusResult{"", &raft.StatusResponse{}}) {
		header = append(header, column[0])
	}
	for i := range list.statuses {
		var row []string
		for _, column := range columns(&list.statuses[i]) {
			row = append(row, column[1])
		}
		rows = append(rows, row)
	}
	return header, rows
}

func (list *endpointStatusList) printSimple(c *invocation) { c.printRows(list) }

func (list *endpointStatusList) printFields(c *invocation) {
	for _, s := range list.statuses {
		c.printHeaderFields(toHeaderJSON(s.Header))
		c.Printf("\"Version\" : %q\n", s.Version)
		if list.etcdMinorVersion >= 6 {
			c.Printf("\"StorageVersion\" : %q\n", s.StorageVersion)
		}
		c.Printf("\"DBSize\" : %d\n", s.DBSize)
		if list.etcdMinorVersion >= 6 {
			c.Printf("\"DBSizeInUse\" : %d\n\"DBSizeQuota\" : %d\n", s.DBSizeInUse, s.DBSizeQuota)
		}
		c.Printf("\"Leader\" : %d\n\"IsLearner\" : %t\n\"RaftIndex\" : %d\n", s.Leader, s.IsLearner, s.RaftIndex)
		if list.etcdMinorVersion < 6 {
			c.Printf("\"RaftTerm\" : %d\n", s.RaftTerm)
		}
		c.Printf("\"RaftAppliedIndex\" : %d\n\"Errors\" : %v\n\"Endpoint\" : %q\n", s.RaftAppliedIndex, s.Errors, s.endpoint)
		if list.etcdMinorVersion >= 6 {
			c.Printf("\"DowngradeTargetVersion\" : %q\n\"DowngradeEnabled\" : %t\n", "", false)
		}
		c.Printf("\n")
	}
}

func (list *endpointStatusList) jsonValue() any {
	type answer struct {
		Header         responseHeaderJSON `json:"header,omitempty"`
		Version        string             `json:"version,omitempty"`
		DBSize         int64              `json:"dbSize,omitempty"`
		Leader         uint64             `json:"leader,omitempty"`
		RaftIndex      uint64             `json:"raftIndex,omitempty"`
		RaftTerm       uint64             `json:"raftTerm,omitempty"`
		RaftApplied    uint64             `json:"raftAppliedIndex,omitempty"`
		Errors         []string           `json:"errors,omitempty"`
		DBSizeInUse    int64              `json:"dbSizeInUse,omitempty"`
		IsLearner      bool               `json:"isLearner,omitempty"`
		StorageVersion string             `json:"storageVersion,omitempty"`
		DBSizeQuota    int64              `json:"dbSizeQuota,omitempty"`
		Downgrade      *struct{}          `json:"downgradeInfo,omitempty"`
	}
	type entry struct {
		Endpoint string
		Status   answer
	}
	var all []entry
	for _, s := range list.statuses {
		a := answer{toHeaderJSON(s.Header), s.Version, s.DBSize, s.Leader, s.RaftIndex, s.RaftTerm, s.RaftAppliedIndex,
			s.Errors, s.DBSizeInUse, s.IsLearner, "", 0, nil}
		if list.etcdMinorVersion >= 6 {
			a.StorageVersion = s.StorageVersion
			a.DBSizeQuota = s.DBSizeQuota
			a.Downgrade = &struct{}{}
		}
		all = append(all, entry{s.endpoint, a})
	}
	return all
}
