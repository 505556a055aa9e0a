package etcdctl

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"ksim/sim"
	"ksim/sim/raft"
)

// Models the output formats of etcdctl (ctlv3/command/printer*.go, v3.6): each response type defines its own formats.
// Leaves out: protobuf.

// printableResult is a response that can be printed in the simple, fields and json formats.
type printableResult interface {
	printSimple(c *invocation)
	printFields(c *invocation)
	jsonValue() any
}

// tableResult is a response that also supports -w table.
type tableResult interface {
	table() (header []string, rows [][]string)
}

// printResult prints a response in the format selected by --write-out.
func (c *invocation) printResult(r printableResult) error {
	switch c.globalFlags.output {
	case "simple":
		r.printSimple(c)
	case "fields":
		r.printFields(c)
	case "json":
		if m, ok := r.(*memberListResult); ok && c.globalFlags.hex && c.etcdMinorVersion >= 5 {
			c.printJSON(m.jsonWithHexIDs(c.etcdMinorVersion))
			return nil
		}
		c.printJSON(r.jsonValue())
	case "table":
		if t, ok := r.(tableResult); ok {
			c.printTable(t.table())
			return nil
		}
		return exitErrorf(exitBadFeature, "table not supported as output format")
	case "protobuf":
		// Among the results that support -w table, the real programs support protobuf only for the member list.
		_, hasTable := r.(tableResult)
		if _, members := r.(*memberListResult); hasTable && !members {
			return exitErrorf(exitBadFeature, "protobuf not supported as output format")
		}
		return sim.Refusalf("--write-out=protobuf is not modelled by ksim: the request was made, but its response is not shown")
	default:
		return exitErrorf(exitBadFeature, "unsupported output format")
	}
	return nil
}

func (c *invocation) printJSON(v any) {
	text, err := json.Marshal(v)
	if err != nil {
		c.Failf(0, "%v", err)
		return
	}
	c.Printf("%s\n", text)
}

// printRows prints a table's rows as comma-separated lines, which is the simple format for such results.
func (c *invocation) printRows(t tableResult) {
	_, rows := t.table()
	for _, row := range rows {
		c.Printf("%s\n", strings.Join(row, ", "))
	}
}

// responseHeaderJSON is the JSON form of pb.ResponseHeader.
type responseHeaderJSON struct {
	ClusterID uint64 `json:"cluster_id,omitempty"`
	MemberID  uint64 `json:"member_id,omitempty"`
	Revision  int64  `json:"revision,omitempty"`
	RaftTerm  uint64 `json:"raft_term,omitempty"`
}

func toHeaderJSON(h raft.ResponseHeader) responseHeaderJSON {
	return responseHeaderJSON{h.ClusterID, h.MemberID, h.Revision, h.RaftTerm}
}

// memberResponseHeader returns the header of a member response, which has no revision (v3rpc/member.go).
func memberResponseHeader(h raft.ResponseHeader) responseHeaderJSON {
	h.Revision = 0
	return toHeaderJSON(h)
}

// printsHexIDsInFields reports whether the fields format prints IDs in hexadecimal. Before v3.6, it ignores --hex.
func (c *invocation) printsHexIDsInFields() bool { return c.globalFlags.hex && c.etcdMinorVersion >= 6 }

// printID prints an ID in the fields format.
func (c *invocation) printID(name string, id uint64) {
	if c.printsHexIDsInFields() {
		c.Printf("%q : %x\n", name, id)
		return
	}
	c.Printf("%q : %d\n", name, id)
}

func (c *invocation) printHeaderFields(h responseHeaderJSON) {
	c.printID("ClusterID", h.ClusterID)
	c.printID("MemberID", h.MemberID)
	if h.Revision > 0 || c.etcdMinorVersion < 6 {
		c.Printf("\"Revision\" : %d\n", h.Revision)
	}
	c.Printf("\"RaftTerm\" : %d\n", h.RaftTerm)
}

// keyValueJSON is the JSON form of mvccpb.KeyValue.
type keyValueJSON struct {
	Key            []byte `json:"key,omitempty"`
	CreateRevision int64  `json:"create_revision,omitempty"`
	ModRevision    int64  `json:"mod_revision,omitempty"`
	Version        int64  `json:"version,omitempty"`
	Value          []byte `json:"value,omitempty"`
	Lease          int64  `json:"lease,omitempty"`
}

func toKeyValueJSON(kv *raft.KeyValue) *keyValueJSON {
	if kv == nil {
		return nil
	}
	return &keyValueJSON{kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Value, kv.Lease}
}

func toKeyValuesJSON(kvs []*raft.KeyValue) []*keyValueJSON {
	list := make([]*keyValueJSON, 0, len(kvs))
	for _, kv := range kvs {
		list = append(list, toKeyValueJSON(kv))
	}
	return list
}

func (c *invocation) printKV(kv *raft.KeyValue, valueOnly bool) {
	key, value := string(kv.Key), string(kv.Value)
	if c.globalFlags.hex {
		key, value = hexEscape(kv.Key), hexEscape(kv.Value)
	}
	if !valueOnly {
		c.Printf("%s\n", key)
	}
	c.Printf("%s\n", value)
}

func hexEscape(b []byte) string {
	var text strings.Builder
	for i := range b {
		text.WriteString(`\x` + hex.EncodeToString(b[i:i+1]))
	}
	return text.String()
}

func (c *invocation) printKVFields(prefix string, kv *raft.KeyValue) {
	lease := fmt.Sprint(kv.Lease)
	if c.printsHexIDsInFields() {
		lease = fmt.Sprintf("%016x", kv.Lease)
	}
	c.Printf("\"%[1]sKey\" : %[2]q\n\"%[1]sCreateRevision\" : %[3]d\n\"%[1]sModRevision\" : %[4]d\n"+
		"\"%[1]sVersion\" : %[5]d\n\"%[1]sValue\" : %[6]q\n\"%[1]sLease\" : %[7]s\n",
		prefix, kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Value, lease)
}
