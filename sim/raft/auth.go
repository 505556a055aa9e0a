package raft

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strings"
)

// AuthMethod is a call of etcd's Auth service, by its name in gRPC (api/etcdserverpb/rpc.proto, v3.6).
type AuthMethod string

// The calls.
const (
	AuthEnable             AuthMethod = "AuthEnable"
	AuthDisable            AuthMethod = "AuthDisable"
	AuthStatus             AuthMethod = "AuthStatus"
	Authenticate           AuthMethod = "Authenticate"
	UserAdd                AuthMethod = "UserAdd"
	UserGet                AuthMethod = "UserGet"
	UserList               AuthMethod = "UserList"
	UserDelete             AuthMethod = "UserDelete"
	UserChangePassword     AuthMethod = "UserChangePassword"
	UserGrantRole          AuthMethod = "UserGrantRole"
	UserRevokeRole         AuthMethod = "UserRevokeRole"
	RoleAdd                AuthMethod = "RoleAdd"
	RoleGet                AuthMethod = "RoleGet"
	RoleList               AuthMethod = "RoleList"
	RoleDelete             AuthMethod = "RoleDelete"
	RoleGrantPermission    AuthMethod = "RoleGrantPermission"
	RoleRevokePermission   AuthMethod = "RoleRevokePermission"
	rootUser, rootRoleName            = "root", "root"
)

// PermissionType is what a permission allows.
type PermissionType uint8

// The types, with etcd's numbers.
const (
	PermissionRead PermissionType = iota
	PermissionWrite
	PermissionReadWrite
)

// String returns etcd's name of the type.
func (t PermissionType) String() string { return [...]string{"READ", "WRITE", "READWRITE"}[t] }

// Permission allows what Type says for the keys in [Key, RangeEnd), as in a RangeRequest.
type Permission struct {
	Type          PermissionType
	Key, RangeEnd []byte
}

// AuthRequest is a call of the Auth service. Each method reads the fields that it needs.
type AuthRequest struct {
	Method     AuthMethod
	User, Role string
	Password   string
	NoPassword bool // the user is known by the common name of its certificate alone
	Permission Permission
	Hash       []byte // in place of the password, once a member has taken the request
}

// AuthResponse is the answer to an AuthRequest.
type AuthResponse struct {
	Header       ResponseHeader
	Users, Roles []string
	Permissions  []Permission
	Enabled      bool
	AuthRevision uint64
	Token        uint64 // of Authenticate; etcd's are texts that end with this number
}

// authStore has the users and roles of a cluster. It is immutable: a change makes another one, so that members and
// snapshots share it.
//
// Models etcd's auth store (server/auth/store.go and range_perm_cache.go, v3.6).
type authStore struct {
	enabled  bool
	revision uint64
	users    []authUser // by name
	roles    []authRole // by name
}

type authUser struct {
	name       string
	hash       []byte
	noPassword bool
	roles      []string // in order
}

type authRole struct {
	name        string
	permissions []Permission // by key
}

// noUsers is the store of a new cluster.
var noUsers = &authStore{revision: 1}

// identity is on whose behalf a request comes, and how new the store was that knew it.
type identity struct {
	user     string
	revision uint64 // 0: nobody has said who it is
}

func (s *authStore) user(name string) (int, bool) {
	return slices.BinarySearchFunc(s.users, name, func(u authUser, n string) int { return strings.Compare(u.name, n) })
}

func (s *authStore) role(name string) (int, bool) {
	return slices.BinarySearchFunc(s.roles, name, func(r authRole, n string) int { return strings.Compare(r.name, n) })
}

func (u *authUser) has(role string) bool { return slices.Contains(u.roles, role) }

func hashPassword(password string) []byte {
	sum := sha256.Sum256([]byte(password)) // etcd's bcrypt takes time, which the member does
	return sum[:]
}

// checkPassword returns why a user is not let in.
func (s *authStore) checkPassword(name, password string) error {
	if !s.enabled {
		return ErrAuthNotEnabled
	}
	i, known := s.user(name)
	if known && s.users[i].noPassword {
		return &Error{Unknown, "auth: authentication failed, password was given for no password user", false}
	}
	if !known || !bytes.Equal(s.users[i].hash, hashPassword(password)) {
		return ErrAuthFailed
	}
	return nil
}

// do answers a question, or returns the store that a change makes of this one.
func (s *authStore) do(r *AuthRequest) (next *authStore, response *AuthResponse, err error) {
	response = &AuthResponse{}
	switch r.Method {
	case AuthStatus:
		response.Enabled, response.AuthRevision = s.enabled, s.revision
		return s, response, nil
	case UserList:
		for i := range s.users {
			response.Users = append(response.Users, s.users[i].name)
		}
		return s, response, nil
	case RoleList:
		for i := range s.roles {
			response.Roles = append(response.Roles, s.roles[i].name)
		}
		return s, response, nil
	case UserGet:
		i, known := s.user(r.User)
		if !known {
			return s, nil, ErrUserNotFound
		}
		response.Roles = s.users[i].roles
		return s, response, nil
	case RoleGet:
		i, known := s.role(r.Role)
		if !known {
			return s, nil, ErrRoleNotFound
		}
		response.Permissions = s.roles[i].permissions
		if r.Role == rootRoleName {
			response.Permissions = []Permission{{PermissionReadWrite, []byte{}, []byte{0}}}
		}
		return s, response, nil
	}
	changed := *s
	changed.users, changed.roles = slices.Clone(s.users), slices.Clone(s.roles)
	if r.Method != AuthEnable {
		changed.revision++
	}
	same, err := changed.change(r)
	if same || err != nil {
		return s, response, err
	}
	return &changed, response, nil
}

// change does what r says to a store that nobody else has yet. same: there was nothing to do.
func (s *authStore) change(r *AuthRequest) (same bool, err error) {
	switch r.Method {
	case AuthEnable:
		return s.enable()
	case AuthDisable:
		same, s.enabled = !s.enabled, false
		return same, nil
	case UserAdd, RoleAdd:
		return false, s.add(r)
	case RoleDelete:
		return false, s.deleteRole(r.Role)
	case RoleGrantPermission, RoleRevokePermission:
		return false, s.changeRole(r)
	}
	return s.changeUser(r)
}

// enable needs a root who may do everything.
func (s *authStore) enable() (same bool, err error) {
	if s.enabled {
		return true, nil
	}
	i, known := s.user(rootUser)
	switch {
	case !known:
		return false, ErrRootUserNotExist
	case !s.users[i].has(rootRoleName):
		return false, ErrRootRoleNotExist
	}
	s.enabled = true
	return false, nil
}

func (s *authStore) add(r *AuthRequest) error {
	if r.Method == RoleAdd {
		i, known := s.role(r.Role)
		switch {
		case r.Role == "":
			return ErrRoleEmpty
		case known:
			return ErrRoleAlreadyExist
		}
		s.roles = slices.Insert(s.roles, i, authRole{name: r.Role})
		return nil
	}
	i, known := s.user(r.User)
	switch {
	case r.User == "":
		return ErrUserEmpty
	case known:
		return ErrUserAlreadyExist
	}
	s.users = slices.Insert(s.users, i, authUser{name: r.User, hash: r.Hash, noPassword: r.NoPassword})
	return nil
}

// changeUser deletes a user, or changes its password or roles.
func (s *authStore) changeUser(r *AuthRequest) (same bool, err error) {
	needed := r.Method == UserDelete || r.Method == UserRevokeRole && r.Role == rootRoleName
	if s.enabled && r.User == rootUser && needed {
		return false, ErrInvalidAuthMgmt
	}
	i, known := s.user(r.User)
	if !known {
		return false, ErrUserNotFound
	}
	u := &s.users[i]
	switch r.Method {
	case UserDelete:
		s.users = slices.Delete(s.users, i, i+1)
	case UserChangePassword:
		u.hash = r.Hash
	case UserGrantRole:
		if _, known := s.role(r.Role); !known && r.Role != rootRoleName {
			return false, ErrRoleNotFound
		}
		if u.has(r.Role) {
			return true, nil
		}
		u.roles = append(slices.Clone(u.roles), r.Role)
		slices.Sort(u.roles)
	case UserRevokeRole:
		if !u.has(r.Role) {
			return false, ErrRoleNotGranted
		}
		u.revoke(r.Role)
	}
	return false, nil
}

func (u *authUser) revoke(role string) {
	u.roles = slices.DeleteFunc(slices.Clone(u.roles), func(r string) bool { return r == role })
}

func (s *authStore) deleteRole(name string) error {
	if s.enabled && name == rootRoleName {
		return ErrInvalidAuthMgmt
	}
	i, known := s.role(name)
	if !known {
		return ErrRoleNotFound
	}
	s.roles = slices.Delete(s.roles, i, i+1)
	for i := range s.users {
		s.users[i].revoke(name)
	}
	return nil
}

// changeRole grants a permission or revokes one.
func (s *authStore) changeRole(r *AuthRequest) error {
	p := r.Permission
	grant := r.Method == RoleGrantPermission
	if open := string(p.RangeEnd) == "\x00"; grant && (len(p.Key) == 0 || len(p.RangeEnd) > 0 && !open &&
		bytes.Compare(p.Key, p.RangeEnd) >= 0) {
		return ErrInvalidAuthMgmt
	}
	i, known := s.role(r.Role)
	if !known {
		return ErrRoleNotFound
	}
	role := &s.roles[i]
	role.permissions = slices.Clone(role.permissions)
	at := slices.IndexFunc(role.permissions, func(other Permission) bool {
		return bytes.Equal(other.Key, p.Key) && bytes.Equal(other.RangeEnd, p.RangeEnd)
	})
	switch {
	case grant && at >= 0:
		role.permissions[at].Type = p.Type
	case grant:
		role.permissions = append(role.permissions, p)
		slices.SortStableFunc(role.permissions, func(a, b Permission) int { return bytes.Compare(a.Key, b.Key) })
	case at < 0:
		return ErrPermissionNotGranted
	default:
		role.permissions = slices.Delete(role.permissions, at, at+1)
	}
	return nil
}

// admin returns why a caller may not do what only those with the role root may.
func (s *authStore) admin(who identity) error {
	if !s.enabled {
		return nil
	}
	i, known := s.user(who.user)
	switch {
	case who.user == "":
		return ErrUserEmpty
	case !known:
		return ErrUserNotFound
	case !s.users[i].has(rootRoleName):
		return ErrPermissionDenied
	}
	return nil
}

// permits returns why a caller may not read, or write, the keys in [key, end).
func (s *authStore) permits(who identity, key, end []byte, write bool) error {
	i, known := s.user(who.user)
	switch {
	case !s.enabled:
		return nil
	case who.revision == 0:
		return ErrUserEmpty
	case who.revision < s.revision:
		return ErrAuthOldRevision
	case !known:
		return ErrPermissionDenied
	case s.users[i].has(rootRoleName) || s.covers(&s.users[i], key, end, write):
		return nil
	}
	return ErrPermissionDenied
}

// covers reports whether a user's permissions, together, hold for all of [key, end): each step goes as far as one of
// them reaches.
func (s *authStore) covers(u *authUser, key, end []byte, write bool) bool {
	end = lastKey(key, end)
	for at := key; ; {
		reach := at
		for _, name := range u.roles {
			i, known := s.role(name)
			if !known {
				continue
			}
			for _, p := range s.roles[i].permissions {
				if p.Type != PermissionReadWrite && write != (p.Type == PermissionWrite) || bytes.Compare(p.Key, at) > 0 {
					continue
				}
				to := lastKey(p.Key, p.RangeEnd)
				if to == nil {
					return true
				}
				if bytes.Compare(to, reach) > 0 {
					reach = to
				}
			}
		}
		if end != nil && bytes.Compare(reach, end) >= 0 {
			return true
		}
		if bytes.Equal(reach, at) {
			return false
		}
		at = reach
	}
}

// lastKey is the first key after a range; nil: there is none.
func lastKey(key, end []byte) []byte {
	switch {
	case len(end) == 0: // one key
		return append(bytes.Clone(key), 0)
	case string(end) == "\x00":
		return nil
	}
	return end
}
