package etcdctl

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/raft"
)

// Models etcdctl txn (ctlv3/command/txn_command.go and util.go, v3.6).

func (c *invocation) txnCommand() *command {
	cmd := &command{Use: "txn [options]", Short: "Txn processes all the requests in one transaction",
		Long: `Txn reads multiple etcd requests from standard input and applies them as a single atomic transaction.

A transaction consists of three components:
1) a list of conditions,
2) a list of requests to apply if all the conditions are true,
3) a list of requests to apply if any condition is false.

Example interactive stdin usage:

---
etcdctl txn -i
# compares:
mod("key1") > "0"

# success requests (get, put, delete):
put key1 "overwrote-key1"

# failure requests (get, put, delete):
put key1 "created-key1"
put key2 "some extra key"
---

Refer to https://github.com/etcd-io/etcd/blob/main/etcdctl/README.md#txn-options.`}
	interactive := cmd.Flags().BoolP("interactive", "i", false, "Input transaction in interactive mode")
	cmd.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		if len(args) != 0 {
			return exitErrorf(exitBadArgs, "txn command does not accept argument")
		}
		client, err := c.connect(cmd)
		if err != nil {
			return err
		}
		request, err := c.readTxn(*interactive)
		if err != nil {
			return &statusError{exitInvalidInput, err}
		}
		r, err := sendRequest[*raft.TxnResponse](c, client, request, noTimeout)
		if err != nil {
			return err
		}
		executed := request.Failure
		if r.Succeeded {
			executed = request.Success
		}
		for i, response := range r.Responses {
			if response.DeleteRange != nil {
				c.reportRBACDeletion(executed[i].DeleteRange, response.DeleteRange)
			}
		}
		return c.printResult((*txnResult)(r))
	})
	return cmd
}

// readTxn reads a transaction's three parts from standard input, each ended by an empty line.
func (c *invocation) readTxn(interactive bool) (*raft.TxnRequest, error) {
	lines := strings.SplitAfter(c.Stdin.ReadAll(c.proc), "\n")
	part := func(prompt string, each func(line string) error) error {
		if interactive {
			c.Printf("%s\n", prompt)
		}
		for len(lines) > 0 {
			line := lines[0]
			lines = lines[1:]
			if !strings.HasSuffix(line, "\n") {
				return io.EOF
			}
			line = strings.TrimSpace(line)
			if line == "" {
				return nil
			}
			if err := each(line); err != nil {
				return err
			}
		}
		return io.EOF
	}
	r := &raft.TxnRequest{}
	operation := func(to *[]raft.RequestOp) func(string) error {
		return func(line string) error {
			op, err := c.parseOperation(line)
			*to = append(*to, op)
			return err
		}
	}
	if err := part("compares:", func(line string) error {
		compare, err := parseCompare(line)
		r.Compare = append(r.Compare, compare)
		return err
	}); err != nil {
		return nil, err
	}
	if err := part("success requests (get, put, del):", operation(&r.Success)); err != nil {
		return nil, err
	}
	return r, part("failure requests (get, put, del):", operation(&r.Failure))
}

func (c *invocation) parseOperation(line string) (op raft.RequestOp, err error) {
	args := splitShellWords(line)
	if len(args) < 2 {
		return op, fmt.Errorf("invalid txn compare request: %s", line)
	}
	get, _ := c.getOperation()
	for _, o := range [...]kvOperation{get, c.putOperation(), c.delOperation()} {
		if o.command.Name() != args[0] {
			continue
		}
		if err := o.command.ParseFlags(args[1:]); err == nil {
			return o.request(o.command.Flags().Args())
		}
	}
	return op, fmt.Errorf("invalid txn request: %s", line)
}

// splitShellWords splits a line as a shell would.
func splitShellWords(line string) []string {
	args := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*[^'"\s]?`).FindAllString(line, -1)
	for i, arg := range args {
		switch arg[0] {
		case '\'':
			args[i] = arg[1 : len(arg)-1]
		case '"':
			if text, err := strconv.Unquote(arg); err == nil {
				args[i] = text
			}
		}
	}
	return args
}

// parseCompare parses a transaction condition such as mod("key") > "0".
func parseCompare(line string) (cmp raft.Compare, err error) {
	target, rest, found := strings.Cut(line, "(")
	if !found {
		return cmp, fmt.Errorf("malformed comparison: %s", line)
	}
	var key, op, value string
	if n, err := fmt.Sscanf(rest, "%q) %s %q", &key, &op, &value); n != 3 {
		return cmp, fmt.Errorf("malformed comparison: %s; got %s(%q) %s %q", line, target, key, op, value)
	} else if err != nil {
		return cmp, fmt.Errorf("malformed comparison: %s (%w)", line, err)
	}
	relation := slices.Index([]string{"=", ">", "<", "!="}, op) // in the order of the raft.CompareResult constants
	if relation < 0 {
		return cmp, fmt.Errorf("Unknown result op")
	}
	cmp, base := raft.Compare{Result: raft.CompareResult(relation), Key: []byte(key)}, 10
	switch target {
	case "ver", "version":
		cmp.Target = raft.CompareVersion
	case "c", "create":
		cmp.Target = raft.CompareCreate
	case "m", "mod":
		cmp.Target = raft.CompareMod
	case "lease":
		cmp.Target, base = raft.CompareLease, 16
	case "val", "value":
		cmp.Target, cmp.Value = raft.CompareValue, []byte(value)
		return cmp, nil
	default:
		return cmp, fmt.Errorf("malformed comparison: %s (unknown target %s)", line, target)
	}
	if cmp.Number, err = strconv.ParseInt(value, base, 64); err != nil {
		return cmp, fmt.Errorf("invalid txn compare request: %s", line)
	}
	return cmp, nil
}

// txnResult is the printable result of a transaction.
type txnResult raft.TxnResponse

// opResult returns the result of the transaction's i-th operation, whose header contains only the revision
// (etcdserver/txn/txn.go).
func (r *txnResult) opResult(i int) printableResult {
	op := &r.Responses[i]
	header := raft.ResponseHeader{Revision: r.Header.Revision}
	switch {
	case op.Range != nil:
		answer := *op.Range
		answer.Header = header
		return &getResult{&answer, false}
	case op.Put != nil:
		answer := *op.Put
		answer.Header = header
		return (*putResult)(&answer)
	case op.DeleteRange != nil:
		answer := *op.DeleteRange
		answer.Header = header
		return (*deleteResult)(&answer)
	}
	return (*txnResult)(op.Txn)
}

func (r *txnResult) printSimple(c *invocation) {
	outcome := "FAILURE"
	if r.Succeeded {
		outcome = "SUCCESS"
	}
	c.Printf("%s\n", outcome)
	for i := range r.Responses {
		c.Printf("\n")
		r.opResult(i).printSimple(c)
	}
}

func (r *txnResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	c.Printf("\"Succeeded\" : %t\n", r.Succeeded)
	for i := range r.Responses {
		r.opResult(i).printFields(c)
	}
}

func (r *txnResult) jsonValue() any {
	type response struct {
		Response map[string]any
	}
	list := make([]response, 0, len(r.Responses))
	for i := range r.Responses {
		name, op := "response_range", &r.Responses[i]
		switch {
		case op.Put != nil:
			name = "response_put"
		case op.DeleteRange != nil:
			name = "response_delete_range"
		case op.Txn != nil:
			name = "response_txn"
		}
		list = append(list, response{map[string]any{name: r.opResult(i).jsonValue()}})
	}
	return struct {
		Header    responseHeaderJSON `json:"header,omitempty"`
		Succeeded bool               `json:"succeeded,omitempty"`
		Responses []response         `json:"responses,omitempty"`
	}{toHeaderJSON(r.Header), r.Succeeded, list}
}
