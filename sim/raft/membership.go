package raft

import (
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim/hardware"
)

// memberID derives the ID of an initial member from its peer URLs and the cluster token, as etcd does
// (etcdserver/api/membership/member.go, v3.6).
func memberID(peerURLs []string, token string) uint64 {
	sorted := slices.Clone(peerURLs)
	sort.Strings(sorted)
	return hashToID([]byte(strings.Join(sorted, "") + token))
}

// addedMemberID derives the ID of a member added at run time from its peer URLs and the current time, so that it is
// always new.
func addedMemberID(peerURLs []string, now time.Time) uint64 {
	return memberID(peerURLs, fmt.Sprintf("%d", now.Unix()))
}

// clusterID derives the cluster ID from the IDs of the initial members.
func clusterID(members []uint64) uint64 {
	sorted := slices.Clone(members)
	slices.Sort(sorted)
	b := make([]byte, 0, 8*len(sorted))
	for _, id := range sorted {
		b = binary.BigEndian.AppendUint64(b, id)
	}
	return hashToID(b)
}

func hashToID(b []byte) uint64 {
	sum := sha1.Sum(b)
	return binary.BigEndian.Uint64(sum[:8])
}

// parseInitialCluster parses the name=url pairs of --initial-cluster. A name appears once for each of its URLs.
func parseInitialCluster(list string) (map[string][]string, error) {
	urls := map[string][]string{}
	for _, pair := range splitURLs(list) {
		name, url, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(url, "http://") && !strings.HasPrefix(url, "https://") {
			return nil, fmt.Errorf("URL scheme must be http, https, unix, or unixs: %s", url)
		}
		if err := checkURLs(url); err != nil {
			return nil, err
		}
		urls[name] = append(urls[name], url)
	}
	return urls, nil
}

// membership is a member's view of the cluster's members, like etcd's RaftCluster.
type membership struct {
	id          uint64 // the cluster ID
	members     memberList
	removed     map[uint64]bool
	version     string // the cluster version
	changeCount int
}

func newMembership() *membership { return &membership{removed: map[uint64]bool{}} }

// memberList is a list of members sorted by ID, the order in which etcdctl member list prints them.
type memberList []*Member

// find returns the member with the given ID, or nil if there is none.
func (l memberList) find(id uint64) *Member {
	for _, m := range l {
		if m.ID == id {
			return m
		}
	}
	return nil
}

// put adds a member, replacing any with the same ID.
func (l *memberList) put(m *Member) {
	i, found := slices.BinarySearchFunc(*l, m, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	if !found {
		*l = slices.Insert(*l, i, m)
	}
	(*l)[i] = m
}

// remove removes the member with the given ID, if there is one.
func (l *memberList) remove(id uint64) {
	*l = slices.DeleteFunc(*l, func(m *Member) bool { return m.ID == id })
}

// bootstrapMembership returns the membership that --initial-cluster describes.
func bootstrapMembership(urls map[string][]string, token string) *membership {
	c := newMembership()
	var ids []uint64
	for _, name := range slices.Sorted(maps.Keys(urls)) {
		m := &Member{ID: memberID(urls[name], token), Name: name, PeerURLs: urls[name]}
		c.members.put(m)
		ids = append(ids, m.ID)
	}
	c.id = clusterID(ids)
	return c
}

// list returns copies of the members, for use in a response.
func (c *membership) list() []Member {
	var list []Member
	for _, m := range c.members {
		list = append(list, *m)
	}
	return list
}

// clone returns a copy that is independent of c.
func (c *membership) clone() *membership {
	d := newMembership()
	d.id, d.version = c.id, c.version
	for _, m := range c.members {
		copied := *m
		d.members = append(d.members, &copied)
	}
	for id := range c.removed { // any order: the loop only fills a map
		d.removed[id] = true
	}
	return d
}

func (c *membership) byName(name string) *Member {
	for _, m := range c.members {
		if m.Name == name {
			return m
		}
	}
	return nil
}

func (c *membership) voterCount() (n int) {
	for _, m := range c.members {
		if !m.IsLearner {
			n++
		}
	}
	return n
}

// startedVoterCount counts the voting members that have published their attributes, excluding the member with ID except.
func (c *membership) startedVoterCount(except uint64) (n int) {
	for _, m := range c.members {
		if !m.IsLearner && m.Name != "" && m.ID != except {
			n++
		}
	}
	return n
}

// readyToAdd reports whether enough voting members have started to form a quorum after one is added
// (IsReadyToAddVotingMember).
func (c *membership) readyToAdd() bool {
	started := c.startedVoterCount(0)
	if c.voterCount() == 1 && started == 1 {
		return true // a one-member cluster may grow to two, although it loses quorum until the second joins
	}
	return started >= (c.voterCount()+1)/2+1
}

// readyToRemove reports whether enough other voting members have started to form a quorum after the removal
// (IsReadyToRemoveVotingMember).
func (c *membership) readyToRemove(id uint64) bool {
	rest := c.voterCount()
	if m := c.members.find(id); m != nil && !m.IsLearner {
		rest--
	}
	return c.startedVoterCount(id) >= rest/2+1
}

// readyToPromote reports whether enough members have started to form a quorum after the promotion
// (IsReadyToPromoteMember).
func (c *membership) readyToPromote(id uint64) bool {
	started := c.startedVoterCount(0) + 1 // the learner is assumed to have started
	return started >= (c.voterCount()+1)/2+1
}

// checkAdd returns an error if the member cannot be added (ValidateConfigurationChange).
func (c *membership) checkAdd(m *Member, maxLearners int) error {
	if c.removed[m.ID] {
		return ErrMemberNotFound
	}
	if c.members.find(m.ID) != nil {
		return ErrMemberExist
	}
	if err := c.checkPeerURLs(m); err != nil {
		return err
	}
	if learners := len(c.members) - c.voterCount(); m.IsLearner && learners+1 > maxLearners {
		return ErrTooManyLearners
	}
	return nil
}

// checkPeerURLs returns an error if another member has one of the peer URLs of m.
func (c *membership) checkPeerURLs(m *Member) error {
	for _, other := range c.members {
		for _, u := range m.PeerURLs {
			if other.ID != m.ID && slices.Contains(other.PeerURLs, u) {
				return ErrPeerURLExist
			}
		}
	}
	return nil
}

// assignMemberIDs matches the locally configured members to those of an existing cluster by peer URL, and adopts their IDs
// (ValidateClusterAndAssignIDs).
func (s *Server) assignMemberIDs(local, existing *membership) (*membership, error) {
	if len(local.members) != len(existing.members) {
		return nil, errors.New("member count is unequal")
	}
	c, unmatched := existing.clone(), slices.Clone(local.members)
	for _, m := range c.members {
		i := slices.IndexFunc(unmatched, func(l *Member) bool { return SameURLs(s.process.Machine(), m.PeerURLs, l.PeerURLs) })
		if i < 0 {
			last := local.members[len(local.members)-1] // etcd's error shows the last member compared, which may not be the mistyped one
			return nil, fmt.Errorf("PeerURLs: no match found for existing member (%x, %v), last resolver error (%s)", m.ID, m.PeerURLs,
				s.describeURLMismatch(m.PeerURLs, last.PeerURLs))
		}
		m.Name = unmatched[i].Name
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	return c, nil
}

// describeURLMismatch returns etcd's description of the first difference between two lists of URLs (pkg/netutil URLStringsEqual).
func (s *Server) describeURLMismatch(a, b []string) string {
	if len(a) != len(b) {
		return fmt.Sprintf("len(%q) != len(%q)", a, b)
	}
	resolvedA, resolvedB := resolveURLs(s.process.Machine(), a), resolveURLs(s.process.Machine(), b)
	i := 0
	for i < len(a)-1 && resolvedA[i] == resolvedB[i] {
		i++
	}
	if s.config.minorVersion() < 5 {
		return fmt.Sprintf("%q(resolved from %q) != %q(resolved from %q)", resolvedA[i], a[i], resolvedB[i], b[i])
	}
	return fmt.Sprintf("resolved urls: %q != %q", resolvedA[i], resolvedB[i])
}

// describeMembers formats the members as %+v prints them in etcd.
func describeMembers(c *membership) string {
	var all []string
	for _, m := range c.members {
		all = append(all, fmt.Sprintf("&{ID:%x RaftAttributes:{PeerURLs:%v IsLearner:%t} Attributes:{Name:%s ClientURLs:%v}}",
			m.ID, m.PeerURLs, m.IsLearner, m.Name, m.ClientURLs))
	}
	return strings.Join(all, " ")
}

// SameURLs reports whether two lists of URLs are equal once the machine has resolved their host names
// (pkg/netutil URLStringsEqual, v3.6). With a nil machine, no names are resolved.
func SameURLs(m *hardware.Machine, a, b []string) bool {
	return slices.Equal(resolveURLs(m, a), resolveURLs(m, b))
}

// resolveURLs returns the URLs sorted, with addresses in place of the names of machines.
func resolveURLs(m *hardware.Machine, urls []string) []string {
	resolved := slices.Clone(urls)
	for i, u := range urls {
		host, _, err := hardware.SplitAddress(u)
		if err != nil || m == nil {
			continue
		}
		address := m.LookupHostsFile(host)
		if named := m.Datacenter().Machine(address); named != nil && named.Name == address {
			address = named.IP()
		}
		resolved[i] = strings.Replace(u, "//"+host+":", "//"+address+":", 1)
	}
	sort.Strings(resolved)
	return resolved
}
