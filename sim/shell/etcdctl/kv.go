package etcdctl

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
	"ksim/sim/shell/admin"
)

// Models get, put, del and compaction (ctlv3/command/{get,put,del,compaction}_command.go, v3.6).

// kvOperation is a get, put or del, which can be used as a command or as a line of a transaction.
type kvOperation struct {
	command *command
	request func(args []string) (raft.RequestOp, error)
}

// parseKeyRange returns the key range that the arguments select: one key, a range, a prefix, or all keys from a given
// one.
func parseKeyRange(args []string, prefix, fromKey bool) (key, end []byte, err error) {
	key = []byte(args[0])
	if prefix && fromKey {
		return nil, nil, exitErrorf(exitBadArgs,
			"`--prefix` and `--from-key` cannot be set at the same time, choose one")
	}
	if len(args) > 1 {
		if prefix || fromKey {
			return nil, nil, exitErrorf(exitBadArgs,
				"too many arguments, only accept one argument when `--prefix` or `--from-key` is set")
		}
		return key, []byte(args[1]), nil
	}
	switch {
	case (prefix || fromKey) && len(key) == 0:
		return []byte{0}, []byte{0}, nil
	case fromKey:
		return key, []byte{0}, nil
	case prefix:
		return key, prefixEnd(key), nil
	}
	return key, nil, nil
}

// prefixEnd returns the first key that sorts after all keys with the given prefix.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] < 0xff {
			end[i]++
			return end[:i+1]
		}
	}
	return []byte{0}
}

// getFlags holds the flags of get that do not map directly to request fields.
type getFlags struct {
	prefix, fromKey, valueOnly, countOnly bool
	consistency, order, sortBy            string
}

func (c *invocation) getOperation() (kvOperation, *getFlags) {
	cmd := &command{Use: "get [options] <key> [range_end]", Short: "Gets the key or a range of keys"}
	g := &getFlags{}
	r := &raft.RangeRequest{}
	f := cmd.Flags()
	f.StringVar(&g.consistency, "consistency", "l", "Linearizable(l) or Serializable(s)")
	f.StringVar(&g.order, "order", "", "Order of results; ASCEND or DESCEND (ASCEND by default)")
	f.StringVar(&g.sortBy, "sort-by", "", "Sort target; CREATE, KEY, MODIFY, VALUE, or VERSION")
	f.Int64Var(&r.Limit, "limit", 0, "Maximum number of results")
	f.BoolVar(&g.prefix, "prefix", false, "Get keys with matching prefix")
	f.BoolVar(&g.fromKey, "from-key", false,
		"Get keys that are greater than or equal to the given key using byte compare")
	f.Int64Var(&r.Revision, "rev", 0, "Specify the kv revision")
	f.BoolVar(&r.KeysOnly, "keys-only", false, "Get only the keys")
	c.flagSetIfVersionAtLeast(f, "3.4.24").BoolVar(&g.countOnly, "count-only", false, "Get only the count")
	f.BoolVar(&g.valueOnly, "print-value-only", false, `Only write values when using the "simple" output format`)
	f = c.flagSetIfVersionAtLeast(f, "3.6.0")
	f.Int64Var(&r.MinCreateRevision, "min-create-rev", 0, "Minimum create revision")
	f.Int64Var(&r.MaxCreateRevision, "max-create-rev", 0, "Maximum create revision")
	f.Int64Var(&r.MinModRevision, "min-mod-rev", 0, "Minimum modification revision")
	f.Int64Var(&r.MaxModRevision, "max-mod-rev", 0, "Maximum modification revision")
	return kvOperation{cmd, func(args []string) (raft.RequestOp, error) {
		return raft.RequestOp{Range: r}, g.fillRangeRequest(r, args)
	}}, g
}

// fillRangeRequest fills in the range request from the flags and arguments, like etcdctl's getGetOp.
func (g *getFlags) fillRangeRequest(r *raft.RangeRequest, args []string) (err error) {
	if len(args) == 0 {
		return exitErrorf(exitBadArgs, "get command needs one argument as key and an optional argument as range_end")
	}
	if r.Key, r.RangeEnd, err = parseKeyRange(args, g.prefix, g.fromKey); err != nil {
		return err
	}
	if r.KeysOnly && g.countOnly {
		return exitErrorf(exitBadArgs, "`--keys-only` and `--count-only` cannot be set at the same time, choose one")
	}
	if r.Serializable, err = isSerializable(g.consistency); err != nil {
		return err
	}
	// in the order of the raft.SortOrder constants
	order := slices.Index([]string{"", "ASCEND", "DESCEND"}, strings.ToUpper(g.order))
	if order < 0 {
		return exitErrorf(exitBadFeature, "bad sort order %v", g.order)
	}
	target := 0
	if g.sortBy != "" { // the list below follows the order of the raft.SortTarget constants
		target = slices.Index([]string{"KEY", "VERSION", "CREATE", "MODIFY", "VALUE"}, strings.ToUpper(g.sortBy))
	}
	if target < 0 {
		return exitErrorf(exitBadFeature, "bad sort target %v", g.sortBy)
	}
	r.SortOrder, r.SortTarget = raft.SortOrder(order), raft.SortTarget(target)
	r.CountOnly = g.countOnly
	switch {
	case r.MaxCreateRevision > 0 && r.MinCreateRevision > r.MaxCreateRevision:
		return exitErrorf(exitBadFeature, "getMinCreateRev(=%v) > getMaxCreateRev(=%v)", r.MinCreateRevision,
			r.MaxCreateRevision)
	case r.MaxModRevision > 0 && r.MinModRevision > r.MaxModRevision:
		return exitErrorf(exitBadFeature, "getMinModRev(=%v) > getMaxModRev(=%v)", r.MinModRevision, r.MaxModRevision)
	}
	return nil
}

func isSerializable(consistency string) (bool, error) {
	if consistency != "s" && consistency != "l" {
		return false, exitErrorf(exitBadFeature, "unknown consistency flag %q", consistency)
	}
	return consistency == "s", nil
}

func (c *invocation) getCommand() *command {
	get, flags := c.getOperation()
	stream := c.flagSetIfVersionAtLeast(get.command.Flags(), "3.7.0").Bool("stream", false, "Use the RangeStream RPC")
	get.command.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		if *stream {
			return sim.Refusalf("etcdctl get --stream is not modelled by ksim")
		}
		op, err := get.request(args)
		if err != nil {
			return err
		}
		r, err := connectAndSend[*raft.RangeResponse](c, cmd, op.Range, c.globalFlags.commandTimeout)
		switch {
		case err != nil:
			return err
		case flags.countOnly && c.globalFlags.output != "fields":
			return exitErrorf(exitBadArgs, "--count-only is only for `--write-out=fields`")
		case flags.valueOnly && c.globalFlags.output != "simple":
			return exitErrorf(exitBadArgs, "print-value-only is only for `--write-out=simple`")
		}
		return c.printResult(&getResult{r, flags.valueOnly})
	})
	return get.command
}

func (c *invocation) putOperation() kvOperation {
	cmd := &command{Use: "put [options] <key> <value> (<value> can also be given from stdin)",
		Short: "Puts the given key into the store", Long: `
Puts the given key into the store.

When <value> begins with '-', <value> is interpreted as a flag.
Insert '--' for workaround:

$ put <key> -- <value>
$ put -- <key> <value>

If <value> isn't given as a command line argument and '--ignore-value' is not specified,
this command tries to read the value from standard input.

If <lease> isn't given as a command line argument and '--ignore-lease' is not specified,
this command tries to read the value from standard input.

For example,
$ cat file | put <key>
will store the content of the file to <key>.
`}
	r, f := &raft.PutRequest{}, cmd.Flags()
	lease := f.String("lease", "0", "lease ID (in hexadecimal) to attach to the key")
	f.BoolVar(&r.PrevKv, "prev-kv", false, "return the previous key-value pair before modification")
	f.BoolVar(&r.IgnoreValue, "ignore-value", false, "updates the key using its current value")
	f.BoolVar(&r.IgnoreLease, "ignore-lease", false, "updates the key using its current lease")
	return kvOperation{cmd, func(args []string) (op raft.RequestOp, err error) {
		if len(args) > 1 && r.IgnoreValue {
			return op, exitErrorf(exitBadArgs, "put command needs only 1 argument when 'ignore-value' is set")
		}
		switch {
		case len(args) > 1:
			r.Value = []byte(args[1])
		case len(args) == 1 && r.IgnoreValue:
		case len(args) == 1:
			r.Value = []byte(c.Stdin.ReadAll(c.proc))
		}
		if len(args) == 0 || len(args) == 1 && !r.IgnoreValue && len(r.Value) == 0 {
			return op, exitErrorf(exitBadArgs, "put command needs 1 argument and input from stdin or 2 arguments")
		}
		r.Key = []byte(args[0])
		if r.Lease, err = strconv.ParseInt(*lease, 16, 64); err != nil {
			return op, exitErrorf(exitBadArgs, "bad lease ID (%w), expecting ID in Hex", err)
		}
		if err := c.checkAPIServerCanDecode(args[0], r.Value); err != nil && !r.IgnoreValue {
			return op, exitErrorf(exitError, "%w", err)
		}
		return raft.RequestOp{Put: r}, nil
	}}
}

// checkAPIServerCanDecode returns an error if API servers could not decode the value at the given key.
func (c *invocation) checkAPIServerCanDecode(key string, value []byte) error {
	if admin.ClusterOf(c.Env).Spec().FirstControlPlane() == "" { // a standalone etcd cluster has no API servers
		return nil
	}
	return api.CodecOf(c.proc.Kernel()).ValidateDirectWrite(key, value)
}

func (c *invocation) putCommand() *command {
	put := c.putOperation()
	put.command.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		op, err := put.request(args)
		if err != nil {
			return err
		}
		r, err := connectAndSend[*raft.PutResponse](c, cmd, op.Put, c.globalFlags.commandTimeout)
		if err != nil {
			return err
		}
		return c.printResult((*putResult)(r))
	})
	return put.command
}

func (c *invocation) delOperation() kvOperation {
	cmd := &command{Use: "del [options] <key> [range_end]",
		Short: "Removes the specified key or range of keys [key, range_end)"}
	r, f := &raft.DeleteRangeRequest{}, cmd.Flags()
	prefix := f.Bool("prefix", false, "delete keys with matching prefix")
	f.BoolVar(&r.PrevKv, "prev-kv", false, "return deleted key-value pairs")
	fromKey := f.Bool("from-key", false, "delete keys that are greater than or equal to the given key using byte compare")
	whole := c.flagSetIfVersionAtLeast(f, "3.5.6").Bool("range", false, "delete range of keys")
	return kvOperation{cmd, func(args []string) (op raft.RequestOp, err error) {
		if len(args) == 0 || len(args) > 2 {
			return op, exitErrorf(exitBadArgs, "del command needs one argument as key and an optional argument as range_end")
		}
		if r.Key, r.RangeEnd, err = parseKeyRange(args, *prefix, *fromKey); err != nil {
			return op, err
		}
		switch {
		case len(args) < 2 || *whole:
		case c.etcdMinorVersion >= 6:
			c.Failf(0, "Warning: Keys between %q and %q will be deleted. Please interrupt the command within next 2 seconds "+
				"to cancel. You can provide `--range` flag to avoid the delay.", args[0], args[1])
			c.proc.Sleep(2 * time.Second)
		case c.versionAtLeast("3.5.6"):
			c.Failf(0, "In etcd v3.6, the operation will be suspended for a few seconds to provide the user time to verify range.")
		}
		return raft.RequestOp{DeleteRange: r}, nil
	}}
}

func (c *invocation) delCommand() *command {
	del := c.delOperation()
	del.command.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		op, err := del.request(args)
		if err != nil {
			return err
		}
		r, err := connectAndSend[*raft.DeleteRangeResponse](c, cmd, op.DeleteRange, c.globalFlags.commandTimeout)
		if err != nil {
			return err
		}
		c.reportRBACDeletion(op.DeleteRange, r)
		return c.printResult((*deleteResult)(r))
	})
	return del.command
}

// reportRBACDeletion gives a notice if a deletion has included one of essentialRBACKeys.
func (c *invocation) reportRBACDeletion(request *raft.DeleteRangeRequest, response *raft.DeleteRangeResponse) {
	if response.Deleted > 0 && overlapsRBACKeys(request) {
		c.process.ReportUnmodeled("deleting the roles or bindings of the control plane, or the role cluster-admin, from etcd has no effect",
			"a real API server refuses the requests that they allowed")
	}
}

// essentialRBACKeys are the etcd keys of roles and bindings that a real cluster needs, and that the simulated API server does not read.
var essentialRBACKeys = []string{
	"/registry/clusterrolebindings/system:kube-controller-manager",
	"/registry/clusterrolebindings/system:kube-scheduler",
	"/registry/clusterroles/cluster-admin",
	"/registry/clusterroles/system:kube-controller-manager",
	"/registry/clusterroles/system:kube-scheduler",
}

// overlapsRBACKeys reports whether a deletion includes one of essentialRBACKeys.
func overlapsRBACKeys(r *raft.DeleteRangeRequest) bool {
	from, to := string(r.Key), string(r.RangeEnd)
	return slices.ContainsFunc(essentialRBACKeys, func(key string) bool {
		return from == key || from < key && (key < to || to == "\x00") // A zero byte as the end means that the range has none.
	})
}

func (c *invocation) compactionCommand() *command {
	cmd := &command{Use: "compaction [options] <revision>", Short: "Compacts the event history in etcd"}
	physical := cmd.Flags().Bool("physical", false,
		"'true' to wait for compaction to physically remove all old revisions")
	cmd.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		if len(args) != 1 {
			return exitErrorf(exitBadArgs, "compaction command needs 1 argument")
		}
		revision, err := strconv.ParseInt(args[0], 10, 64)
		if err != nil {
			return err
		}
		client, err := c.connect(cmd)
		if err != nil {
			return err
		}
		request := &raft.CompactionRequest{Revision: revision, Physical: *physical}
		if _, err := sendRequest[*raft.CompactionResponse](c, client, request, c.globalFlags.commandTimeout); err != nil {
			return err
		}
		c.Printf("compacted revision %d\n", revision)
		return nil
	})
	return cmd
}

// Printable results of get, put and del.
type (
	getResult struct {
		*raft.RangeResponse
		valueOnly bool
	}
	putResult    raft.PutResponse
	deleteResult raft.DeleteRangeResponse
)

func (r *getResult) printSimple(c *invocation) {
	for _, kv := range r.Kvs {
		c.printKV(kv, r.valueOnly)
	}
}

func (r *getResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	for _, kv := range r.Kvs {
		c.printKVFields("", kv)
	}
	c.Printf("\"More\" : %t\n\"Count\" : %d\n", r.More, r.Count)
}

func (r *getResult) jsonValue() any {
	return struct {
		Header responseHeaderJSON `json:"header,omitempty"`
		Kvs    []*keyValueJSON    `json:"kvs,omitempty"`
		More   bool               `json:"more,omitempty"`
		Count  int64              `json:"count,omitempty"`
	}{toHeaderJSON(r.Header), toKeyValuesJSON(r.Kvs), r.More, r.Count}
}

func (r *putResult) printSimple(c *invocation) {
	c.Printf("OK\n")
	if r.PrevKv != nil {
		c.printKV(r.PrevKv, false)
	}
}

func (r *putResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	if r.PrevKv != nil {
		c.printKVFields("Prev", r.PrevKv)
	}
}

func (r *putResult) jsonValue() any {
	return struct {
		Header responseHeaderJSON `json:"header,omitempty"`
		PrevKv *keyValueJSON      `json:"prev_kv,omitempty"`
	}{toHeaderJSON(r.Header), toKeyValueJSON(r.PrevKv)}
}

func (r *deleteResult) printSimple(c *invocation) {
	c.Printf("%d\n", r.Deleted)
	for _, kv := range r.PrevKvs {
		c.printKV(kv, false)
	}
}

func (r *deleteResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	c.Printf("\"Deleted\" : %d\n", r.Deleted)
	for _, kv := range r.PrevKvs {
		c.printKVFields("Prev", kv)
	}
}

func (r *deleteResult) jsonValue() any {
	return struct {
		Header  responseHeaderJSON `json:"header,omitempty"`
		Deleted int64              `json:"deleted,omitempty"`
		PrevKvs []*keyValueJSON    `json:"prev_kvs,omitempty"`
	}{toHeaderJSON(r.Header), r.Deleted, toKeyValuesJSON(r.PrevKvs)}
}
