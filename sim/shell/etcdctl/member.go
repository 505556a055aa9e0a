package etcdctl

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"ksim/sim/raft"
)

// Models etcdctl member (ctlv3/command/member_command.go, v3.6).

func (c *invocation) memberCommand() *command {
	const peerURLs = "comma separated peer URLs for the %s member."
	member := &command{Use: "member <subcommand>", Short: "Membership related commands"}
	add := &command{Use: "add <memberName> [options]", Short: "Adds a member into the cluster"}
	newURLs := add.Flags().String("peer-urls", "", fmt.Sprintf(peerURLs, "new"))
	learner := c.flagSetIfVersionAtLeast(add.Flags(), "3.4.0").Bool("learner", false, "indicates if the new member is raft learner")
	add.Run = c.wrapCobraRun(func(cmd *command, args []string) error { return c.memberAdd(cmd, args, *newURLs, *learner) })
	update := &command{Use: "update <memberID> [options]", Short: "Updates a member in the cluster"}
	urls := update.Flags().String("peer-urls", "", fmt.Sprintf(peerURLs, "updated"))
	update.Run = c.wrapCobraRun(func(cmd *command, args []string) error {
		return c.runMemberChange(cmd, args, "Member %16x updated in cluster %16x\n", func(id uint64) (any, error) {
			if *urls == "" {
				return nil, exitErrorf(exitBadArgs, "member peer urls not provided")
			}
			list, err := parseURLs(*urls)
			return &raft.MemberUpdateRequest{ID: id, PeerURLs: list}, err
		})
	})
	list := &command{Use: "list", Short: "Lists all members in the cluster", Long: `When --write-out is set to ` +
		`simple, this command prints out comma-separated member lists for each endpoint.
The items in the lists are ID, Status, Name, Peer Addrs, Client Addrs, Is Learner.
`}
	consistency := "l"
	if c.etcdMinorVersion >= 6 {
		list.Flags().StringVar(&consistency, "consistency", "l", "Linearizable(l) or Serializable(s)")
	}
	list.Run = c.wrapCobraRun(func(cmd *command, _ []string) error {
		local, err := isSerializable(consistency)
		if err != nil {
			return err
		}
		// Listing members is linearizable since v3.5 (v3rpc/member.go).
		request := &raft.MemberListRequest{Linearizable: !local && c.etcdMinorVersion >= 5}
		r, err := connectAndSend[*raft.MemberListResponse](c, cmd, request, c.globalFlags.commandTimeout)
		if err != nil {
			return err
		}
		return c.printResult((*memberListResult)(r))
	})
	member.AddCommand(add, update, list,
		&command{Use: "remove <memberID>", Short: "Removes a member from the cluster",
			Run: c.wrapCobraRun(func(cmd *command, args []string) error {
				return c.runMemberChange(cmd, args, "Member %16x removed from cluster %16x\n",
					func(id uint64) (any, error) { return &raft.MemberRemoveRequest{ID: id}, nil })
			})},
		&command{Use: "promote <memberID>", Short: "Promotes a non-voting member in the cluster",
			Long: "Promotes a non-voting learner member to a voting one in the cluster.\n",
			Run: c.wrapCobraRun(func(cmd *command, args []string) error {
				return c.runMemberChange(cmd, args, "Member %16x promoted in cluster %16x\n",
					func(id uint64) (any, error) { return &raft.MemberPromoteRequest{ID: id}, nil })
			})})
	return member
}

// parseURLs validates a comma-separated URL list like types.NewURLs, which clientv3 calls before sending a request.
func parseURLs(list string) ([]string, error) {
	urls := strings.Split(list, ",")
	for _, text := range urls {
		u, err := url.Parse(text)
		switch {
		case err != nil:
			return nil, err
		case u.Scheme != "http" && u.Scheme != "https":
			return nil, fmt.Errorf("URL scheme must be http, https, unix, or unixs: %s", text)
		case u.Port() == "":
			return nil, fmt.Errorf(`URL address does not have the form "host:port": %s`, text)
		case u.Path != "":
			return nil, fmt.Errorf("URL must not contain a path: %s", text)
		}
	}
	return urls, nil
}

func (c *invocation) memberAdd(cmd *command, args []string, peerURLs string, learner bool) error {
	switch {
	case len(args) < 1:
		return exitErrorf(exitBadArgs, "member name not provided")
	case len(args) > 1:
		text := "too many arguments"
		for _, arg := range args {
			if strings.HasPrefix(strings.ToLower(arg), "http") {
				text += ", did you mean --peer-urls=" + arg
			}
		}
		return &statusError{exitBadArgs, errors.New(text)}
	case peerURLs == "":
		return exitErrorf(exitBadArgs, "member peer urls not provided")
	}
	urls, err := parseURLs(peerURLs)
	if err != nil {
		return err
	}
	request := &raft.MemberAddRequest{PeerURLs: urls, IsLearner: learner}
	r, err := connectAndSend[*raft.MemberAddResponse](c, cmd, request, c.globalFlags.commandTimeout)
	if err != nil {
		return err
	}
	if err := c.printResult((*memberAddResult)(r)); err != nil || c.globalFlags.output != "simple" {
		return err
	}
	var cluster []string
	for _, m := range r.Members {
		name := m.Name
		if m.ID == r.Member.ID {
			name = args[0]
		}
		for _, u := range m.PeerURLs {
			cluster = append(cluster, name+"="+u)
		}
	}
	c.Printf("\nETCD_NAME=%q\nETCD_INITIAL_CLUSTER=%q\nETCD_INITIAL_ADVERTISE_PEER_URLS=%q\n"+
		"ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n", args[0], strings.Join(cluster, ","), peerURLs)
	return nil
}

// runMemberChange removes, updates or promotes a member. successFormat is the format of the success message.
func (c *invocation) runMemberChange(cmd *command, args []string, successFormat string,
	request func(id uint64) (any, error)) error {
	if len(args) != 1 {
		return exitErrorf(exitBadArgs, "member ID is not provided")
	}
	id, err := strconv.ParseUint(args[0], 16, 64)
	if err != nil {
		return exitErrorf(exitBadArgs, "bad member ID arg (%w), expecting ID in Hex", err)
	}
	changeRequest, err := request(id)
	if err != nil {
		return err
	}
	r, err := connectAndSend[*raft.MemberChangeResponse](c, cmd, changeRequest, c.globalFlags.commandTimeout)
	if err != nil {
		return err
	}
	return c.printResult(&memberChangeResult{r, successFormat, id})
}

// Printable results of the member subcommands.
type (
	memberListResult   raft.MemberListResponse
	memberAddResult    raft.MemberAddResponse
	memberChangeResult struct {
		*raft.MemberChangeResponse
		messageFormat string
		id            uint64
	}
)

// memberJSON is the JSON form of pb.Member.
type memberJSON struct {
	ID         uint64   `json:"ID,omitempty"`
	Name       string   `json:"name,omitempty"`
	PeerURLs   []string `json:"peerURLs,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	IsLearner  bool     `json:"isLearner,omitempty"`
}

func membersJSON(list []raft.Member) []memberJSON {
	all := make([]memberJSON, 0, len(list))
	for _, m := range list {
		all = append(all, memberJSON(m))
	}
	return all
}

func (r *memberListResult) table() (header []string, rows [][]string) {
	for _, m := range r.Members {
		status := "started"
		if m.Name == "" {
			status = "unstarted"
		}
		rows = append(rows, []string{fmt.Sprintf("%x", m.ID), status, m.Name, strings.Join(m.PeerURLs, ","),
			strings.Join(m.ClientURLs, ","), strconv.FormatBool(m.IsLearner)})
	}
	return []string{"ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"}, rows
}

func (r *memberListResult) printSimple(c *invocation) { c.printRows(r) }

func (r *memberListResult) printFields(c *invocation) {
	c.printHeaderFields(memberResponseHeader(r.Header))
	for _, m := range r.Members {
		c.printID("ID", m.ID)
		c.Printf("\"Name\" : %q\n", m.Name)
		for _, u := range m.PeerURLs {
			c.Printf("\"PeerURL\" : %q\n", u)
		}
		for _, u := range m.ClientURLs {
			c.Printf("\"ClientURL\" : %q\n", u)
		}
		c.Printf("\"IsLearner\" : %t\n\n", m.IsLearner)
	}
}

// membersResponseJSON is the JSON form of MemberListResponse and of the responses to membership changes.
type membersResponseJSON struct {
	Header  responseHeaderJSON `json:"header,omitempty"`
	Member  *memberJSON        `json:"member,omitempty"`
	Members []memberJSON       `json:"members,omitempty"`
}

func (r *memberListResult) jsonValue() any {
	return membersResponseJSON{memberResponseHeader(r.Header), nil, membersJSON(r.Members)}
}

// jsonWithHexIDs returns the member list as printed with --hex: IDs are hex strings and some fields are omitted
// (printMemberListWithHexJSON).
func (r *memberListResult) jsonWithHexIDs(etcdMinorVersion int) json.RawMessage {
	clientKey := "clientURLs"
	if etcdMinorVersion < 6 {
		clientKey = "clientURLS"
	}
	quoted := func(list []string) string {
		text, _ := json.Marshal(list) // marshaling strings cannot fail
		return string(text)
	}
	text := fmt.Sprintf(`{"header":{"cluster_id":"%x","member_id":"%x","raft_term":%d}`, r.Header.ClusterID,
		r.Header.MemberID, r.Header.RaftTerm)
	for i, m := range r.Members {
		separator := ","
		if i == 0 {
			separator = `,"members":[`
		}
		text += separator + fmt.Sprintf(
			`{"ID":"%x","name":"%s","peerURLs":%s,%q:%s}`, m.ID, m.Name, quoted(m.PeerURLs), clientKey, quoted(m.ClientURLs))
	}
	if len(r.Members) > 0 {
		text += "]"
	}
	return json.RawMessage(text + "}")
}

func (r *memberAddResult) printSimple(c *invocation) {
	as := ""
	if r.Member.IsLearner && c.etcdMinorVersion >= 6 {
		as = "as learner "
	}
	c.Printf("Member %16x added %sto cluster %16x\n", r.Member.ID, as, r.Header.ClusterID)
}

func (r *memberAddResult) printFields(c *invocation) {
	c.reportError(exitErrorf(exitBadFeature, "fields not supported as output format"))
}

func (r *memberAddResult) jsonValue() any {
	m := memberJSON(r.Member)
	return membersResponseJSON{memberResponseHeader(r.Header), &m, membersJSON(r.Members)}
}

func (r *memberChangeResult) printSimple(c *invocation) {
	c.Printf(r.messageFormat, r.id, r.Header.ClusterID)
}

func (r *memberChangeResult) printFields(c *invocation) {
	c.reportError(exitErrorf(exitBadFeature, "fields not supported as output format"))
}

func (r *memberChangeResult) jsonValue() any {
	return membersResponseJSON{memberResponseHeader(r.Header), nil, membersJSON(r.Members)}
}
