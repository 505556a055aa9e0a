package etcdctl

import (
	"errors"
	"fmt"
	"slices"

	"ksim/sim"
	"ksim/sim/raft"
)

// Models etcdctl watch (ctlv3/command/watch_command.go, v3.6). It runs until it is killed, for example by timeout, or
// until the member cancels the watch. Leaves out: interactive mode.

// watchFlags holds the flags of the watch command.
type watchFlags struct {
	raft.WatchRequest
	prefix bool
	exec   []string // the command to run for each event
}

func (c *invocation) watchCommand() *command {
	cmd := &command{
		Use:   "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
		Short: "Watches events stream on keys or prefixes"}
	w := &watchFlags{RequireLeader: true}
	f := cmd.Flags()
	interactive := f.BoolP("interactive", "i", false, "Interactive mode")
	f.BoolVar(&w.prefix, "prefix", false, "Watch on a prefix if prefix is set")
	f.Int64Var(&w.StartRevision, "rev", 0, "Revision to start watching")
	f.BoolVar(&w.PrevKv, "prev-kv", false, "get the previous key-value pair before the event happens")
	f.BoolVar(&w.ProgressNotify, "progress-notify", false, "get periodic watch progress notification from server")
	cmd.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		if *interactive {
			return sim.Refusalf("etcdctl watch --interactive is not modelled by ksim")
		}
		if err := c.setWatchKeyRange(w, args); err != nil {
			return &statusError{exitBadArgs, err}
		}
		client, err := c.connect(cmd)
		if err != nil {
			return err
		}
		return c.watch(client, w)
	})
	return cmd
}

var errBadArgsNum = errors.New("bad number of arguments")

// setWatchKeyRange sets the watched key range from the arguments or the ETCDCTL_WATCH_* variables.
func (c *invocation) setWatchKeyRange(w *watchFlags, args []string) error {
	if i := slices.Index(c.Args, "--"); i == len(c.Args)-1 {
		return errors.New("bad number of arguments (found separator --, but no commands)")
	} else if i >= 0 {
		w.exec = c.Args[i+1:]
		if len(w.exec) > len(args) { // "--" was the value of a flag, not a separator
			return errBadArgsNum
		}
		args = args[:len(args)-len(w.exec)]
	}
	key, _ := c.Env.Getenv("ETCDCTL_WATCH_KEY")
	end, _ := c.Env.Getenv("ETCDCTL_WATCH_RANGE_END")
	switch {
	case key == "" && end != "":
		return fmt.Errorf("ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=%q", end)
	case key != "" && len(args) > 0:
		return errors.New("bad number of arguments (found conflicting environment key)")
	case key != "" && end != "":
		args = []string{key, end}
	case key != "":
		args = []string{key}
	}
	if len(args) == 0 {
		return errBadArgsNum
	}
	if len(args) == 2 && w.prefix {
		return errors.New("`range_end` and `--prefix` are mutually exclusive")
	}
	w.Key = []byte(args[0])
	if w.prefix {
		w.RangeEnd = prefixEnd(w.Key)
	}
	if len(args) == 2 {
		w.RangeEnd = []byte(args[1])
	}
	if len(w.Key) == 0 { // clientv3 treats an empty key as the lowest key
		w.Key = []byte{0}
	}
	return nil
}

// watch prints events until the watch ends.
func (c *invocation) watch(client *raft.Client, w *watchFlags) error {
	responses := sim.NewQueue[*raft.WatchResponse](c.proc.Kernel())
	client.Watch(&w.WatchRequest, func(r *raft.WatchResponse) {
		kept := *r
		responses.Put(&kept)
	})
	for {
		r, _ := responses.Get(c.proc, sim.NoTimeout)
		if r.Created && !r.Canceled {
			continue
		}
		if r.Canceled {
			c.Failf(0, "watch was canceled (%v)", r.Err)
		}
		if r.IsProgressNotify() {
			c.Printf("progress notify: %d\n", r.Header.Revision)
		}
		if err := c.printResult((*watchResult)(r)); err != nil {
			return err
		}
		for i := range r.Events {
			if err := c.execForEvent(w.exec, r, &r.Events[i]); err != nil {
				return err
			}
		}
		if r.Canceled {
			return exitErrorf(exitInterrupted, "watch is canceled by the server")
		}
	}
}

// execForEvent runs a command with the event's details in environment variables.
func (c *invocation) execForEvent(command []string, r *raft.WatchResponse, e *raft.Event) error {
	if len(command) == 0 {
		return nil
	}
	env := c.Env.Clone()
	env.ExportVar("ETCD_WATCH_REVISION", fmt.Sprint(r.Header.Revision))
	env.ExportVar("ETCD_WATCH_EVENT_TYPE", fmt.Sprintf("%q", eventName(e)))
	env.ExportVar("ETCD_WATCH_KEY", fmt.Sprintf("%q", e.Kv.Key))
	env.ExportVar("ETCD_WATCH_VALUE", fmt.Sprintf("%q", e.Kv.Value))
	if status := c.Exec(c.proc, env, command, c.Streams); status != 0 {
		c.Failf(0, "command %q error (exit status %d)", command, status)
		return &statusError{exitError, nil}
	}
	return nil
}

// watchResult is one printable watch response.
type watchResult raft.WatchResponse

func eventName(e *raft.Event) string {
	if e.Type == raft.EventDelete {
		return "DELETE"
	}
	return "PUT"
}

func (r *watchResult) printSimple(c *invocation) {
	for i := range r.Events {
		e := &r.Events[i]
		c.Printf("%s\n", eventName(e))
		if e.PrevKv != nil {
			c.printKV(e.PrevKv, false)
		}
		c.printKV(e.Kv, false)
	}
}

func (r *watchResult) printFields(c *invocation) {
	c.printHeaderFields(toHeaderJSON(r.Header))
	for i := range r.Events {
		e := &r.Events[i]
		c.Printf("\"Type\" : %s\n", eventName(e))
		if e.PrevKv != nil {
			c.printKVFields("Prev", e.PrevKv)
		}
		c.printKVFields("", e.Kv)
	}
}

func (r *watchResult) jsonValue() any {
	type event struct {
		Type   int           `json:"type,omitempty"`
		Kv     *keyValueJSON `json:"kv,omitempty"`
		PrevKv *keyValueJSON `json:"prev_kv,omitempty"`
	}
	var events []event
	for i := range r.Events {
		e := &r.Events[i]
		kind := 0
		if e.Type == raft.EventDelete {
			kind = 1
		}
		events = append(events, event{kind, toKeyValueJSON(e.Kv), toKeyValueJSON(e.PrevKv)})
	}
	return struct {
		Header          responseHeaderJSON
		Events          []event
		CompactRevision int64
		Canceled        bool
		Created         bool
	}{toHeaderJSON(r.Header), events, r.CompactRevision, r.Canceled, r.Created}
}
