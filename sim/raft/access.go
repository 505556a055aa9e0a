package raft

import (
	"time"

	"ksim/sim"
)

// access is what a member knows of users, and of the clients that have said who they are.
//
// Models how etcd checks whether a client may do what it asks for (server/etcdserver/apply/apply_auth.go,
// v3_server.go, api/v3rpc, auth/simple_token.go, v3.6.16). Leaves out: JSON web tokens, most log lines about users
// and roles.
type access struct {
	*authStore
	server *Server
	tokens map[uint64]session
}

// session is what a token stands for.
type session struct {
	user string
	ends sim.Time
}

const (
	tokenLife = 300 * time.Second // --auth-token-ttl
	// passwordHashing is how long bcrypt takes at --bcrypt-cost=10. chosen: a server's core of these years.
	passwordHashing = 60 * time.Millisecond
)

// claim is what a client says of itself, to each member before the first request that it holds for. It never changes:
// another one takes its place.
type claim struct {
	token         uint64 // that Authenticate has given; 0: none
	commonName    string // of its certificate
	requireLeader bool
}

// who returns on whose behalf a request is made (AuthInfoFromCtx). Errors: ErrInvalidAuthToken.
func (a *access) who(call *serverCall) (identity, error) {
	from := call.from
	switch {
	case !a.enabled || from == nil:
		return identity{}, nil
	case from.token != 0:
		now := a.server.kernel.Now()
		s, known := a.tokens[from.token]
		if !known || s.ends < now {
			return identity{}, ErrInvalidAuthToken
		}
		a.tokens[from.token] = session{s.user, now.Add(tokenLife)}
		return identity{s.user, a.revision}, nil
	case a.server.config.ClientCertAuth && from.commonName != "":
		return identity{from.commonName, a.revision}, nil
	}
	return identity{}, nil
}

// enter checks what is checked before a request goes anywhere, and reports whether it may go on.
func (a *access) enter(call *serverCall, request any) bool {
	login, ok := request.(*AuthRequest)
	loggingIn := ok && login.Method == Authenticate                                    // which needs no token
	if from := call.from; from != nil && from.token > a.server.applied && !loggingIn { // not heard of here, yet
		a.server.reads.linearizable(readerFunc(func(err error) {
			if err != nil {
				call.answer(nil, err)
				return
			}
			if from.token > a.server.applied { // of another cluster, as before a restore
				call.answer(nil, ErrInvalidAuthToken)
				return
			}
			a.server.dispatch(call, request)
		}))
		return false
	}
	who, err := a.who(call)
	if err != nil && loggingIn {
		return true // a token that has ended does not keep one from getting another
	}
	if err == nil {
		err = a.door(who, request)
	}
	if err != nil {
		call.answer(nil, err)
		return false
	}
	return true
}

// door is what the services ask of clients by themselves: Keys are checked where they are read or written.
func (a *access) door(who identity, request any) error {
	known := error(nil)
	if who.revision == 0 {
		known = ErrUserEmpty
	}
	switch r := request.(type) {
	case *CompactionRequest, *DefragmentRequest, *SnapshotRequest, *HashKVRequest, *MoveLeaderRequest, *MemberAddRequest,
		*MemberRemoveRequest, *MemberUpdateRequest, *MemberPromoteRequest, *HashRequest, *DowngradeRequest:
		return a.admin(who)
	case *AlarmRequest:
		if r.Action != AlarmGet {
			return a.admin(who)
		}
		return known
	case *StatusRequest, *MemberListRequest, *LeaseGrantRequest, *LeaseRevokeRequest:
		return known
	case *LeaseKeepAliveRequest:
		return firstError(known, a.lease(who, r.ID, true))
	case *LeaseTimeToLiveRequest:
		if !r.Keys {
			return known
		}
		return firstError(known, a.lease(who, r.ID, false))
	case *LeaseLeasesRequest:
		err := known
		for _, l := range a.server.store.Leases() {
			err = firstError(err, a.lease(who, l.ID, false))
		}
		return err
	}
	return nil
}

func firstError(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

// permits also logs whom the member does not know: that is where one finds out which name a certificate has.
func (a *access) permits(who identity, key, end []byte, write bool) error {
	err := a.authStore.permits(who, key, end, write)
	if err == ErrPermissionDenied {
		if _, known := a.user(who.user); !known {
			a.server.log.add("error", "auth/store.go:885", "cannot find a user for permission check", "user-name", who.user)
		}
	}
	return err
}

// lease returns why a caller may not read, or write, all the keys that hang on a lease.
func (a *access) lease(who identity, id int64, write bool) error {
	l := a.server.store.Lease(id)
	if l == nil || a.admin(who) == nil {
		return nil
	}
	for _, key := range a.server.store.LeaseKeys(l) {
		if err := a.permits(who, []byte(key), nil, write); err != nil {
			return err
		}
	}
	return nil
}

// signed is a proposal while authentication is on: it says on whose behalf it is made.
type signed struct {
	identity
	request any
}

// sign signs a proposal. What a member proposes by itself is done in the name of root.
func (a *access) sign(request any, to answerer) (*signed, error) {
	call, ok := to.(*serverCall)
	if !ok {
		return &signed{identity{rootUser, a.revision}, request}, nil
	}
	if r, ok := request.(*AuthRequest); ok && r.Method == Authenticate {
		return &signed{identity{}, request}, nil
	}
	who, err := a.who(call)
	return &signed{who, request}, err
}

// unsigned returns on whose behalf a proposal was made, and what it asks for.
func unsigned(request any) (identity, any) {
	if s, ok := request.(*signed); ok {
		return s.identity, s.request
	}
	return identity{}, request
}

// allows checks a request when it is applied, or read: by then all members know the same of users.
func (a *access) allows(who identity, request any) error {
	switch r := request.(type) {
	case *RangeRequest:
		return a.permits(who, r.Key, r.RangeEnd, false)
	case *WatchRequest:
		return a.permits(who, r.Key, r.RangeEnd, false)
	case *PutRequest:
		err := firstError(a.permits(who, r.Key, nil, true), a.lease(who, r.Lease, true))
		if err == nil && r.PrevKv {
			err = a.permits(who, r.Key, nil, false)
		}
		return err
	case *DeleteRangeRequest:
		err := a.permits(who, r.Key, r.RangeEnd, true)
		if err == nil && r.PrevKv {
			err = a.permits(who, r.Key, r.RangeEnd, false)
		}
		return err
	case *TxnRequest:
		return a.allowsTxn(who, r)
	case *LeaseRevokeRequest:
		return a.lease(who, r.ID, true)
	case *AuthRequest:
		return a.allowsAuth(who, r)
	}
	return nil
}

// allowsCall checks a request that is answered by this member alone.
func (a *access) allowsCall(call *serverCall) error {
	who, err := a.who(call)
	return firstError(err, a.allows(who, call.request))
}

// allowsTxn checks both branches, whichever is taken.
func (a *access) allowsTxn(who identity, r *TxnRequest) error {
	for i := range r.Compare {
		if err := a.permits(who, r.Compare[i].Key, r.Compare[i].RangeEnd, false); err != nil {
			return err
		}
	}
	for _, ops := range [...][]RequestOp{r.Success, r.Failure} {
		for i := range ops {
			var err error
			switch o := &ops[i]; {
			case o.Range != nil:
				err = a.allows(who, o.Range)
			case o.Put != nil:
				err = a.allows(who, o.Put)
			case o.DeleteRange != nil:
				err = a.allows(who, o.DeleteRange)
			case o.Txn != nil:
				err = a.allowsTxn(who, o.Txn)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// allowsAuth has users ask about themselves and their roles; all else is root's.
func (a *access) allowsAuth(who identity, r *AuthRequest) error {
	err := a.admin(who)
	switch i, known := a.user(who.user); {
	case r.Method == Authenticate,
		r.Method == UserGet && who.user == r.User,
		r.Method == RoleGet && known && a.users[i].has(r.Role):
		return nil
	}
	return err
}

// serve takes a call of the Auth service. Passwords go no further than to the member that is asked.
func (a *access) serve(call *serverCall, r *AuthRequest) {
	s := a.server
	hashed := *r
	hashed.Password = ""
	switch {
	case r.Method == Authenticate:
		s.reads.linearizable(readerFunc(func(err error) {
			if err != nil || !a.enabled {
				call.answer(nil, firstError(err, ErrAuthNotEnabled))
				return
			}
			s.scope.After(passwordHashing, "bcrypt", func() {
				if err := a.checkPassword(r.User, r.Password); err != nil {
					call.answer(nil, err)
					return
				}
				s.propose(&hashed, call)
			})
		}))
	case r.Method == UserAdd && !r.NoPassword || r.Method == UserChangePassword && r.Password != "":
		hashed.Hash = hashPassword(r.Password)
		s.scope.After(passwordHashing, "bcrypt", func() { s.propose(&hashed, call) })
	default:
		s.propose(&hashed, call)
	}
}

// apply does what a call of the Auth service asks for. A token is known by the entry that gave it.
func (a *access) apply(r *AuthRequest, index uint64) outcome {
	if r.Method == Authenticate {
		if !a.enabled {
			return outcome{nil, ErrAuthNotEnabled}
		}
		a.tokens[index] = session{r.User, a.server.kernel.Now().Add(tokenLife)}
		return outcome{&AuthResponse{Header: a.server.header(), Token: index}, nil}
	}
	next, response, err := a.do(r)
	if err != nil {
		return outcome{nil, err}
	}
	was := a.enabled
	a.authStore = next
	if !a.enabled {
		clear(a.tokens)
	}
	for token, s := range a.tokens { // any order: each by itself
		if s.user == r.User && (r.Method == UserDelete || r.Method == UserChangePassword) {
			delete(a.tokens, token)
		}
	}
	if was != a.enabled {
		a.server.tellAccess()
	}
	response.Header = a.server.header()
	return outcome{response, nil}
}
