package main

import (
	"cmp"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// limitedUser may read and write only the pods.
const limitedUser = "application"

func (f *featureSession) userPassword() string {
	return fmt.Sprintf("%016x", f.random("password", 0).Uint64())
}

// switchAuth turns authentication on or off, as the open feature needs it. It can be turned on only once.
func (f *featureSession) switchAuth() (err error) {
	if f.isAuthEnabled == f.HasAuth {
		return nil
	}
	if f.isAuthEnabled = f.HasAuth; f.HasAuth {
		return f.enableAuth()
	}
	if _, err = f.admin.AuthDisable(f.ctx); err == nil {
		f.admin, err = f.dial(f.endpoint, "")
	}
	return err
}

// enableAuth also checks that a request without a user is refused.
func (f *featureSession) enableAuth() error {
	for _, name := range []string{"root", limitedUser} {
		err := cmp.Or(f.addRole(f.admin, name, prefix),
			errorOf(f.admin.UserAdd(f.ctx, name, f.userPassword())),
			errorOf(f.admin.UserGrantRole(f.ctx, name, name)))
		if err != nil {
			return err
		}
	}
	if _, err := f.admin.AuthEnable(f.ctx); err != nil {
		return err
	}
	if _, err := f.admin.Get(f.ctx, prefix); !errors.Is(err, rpctypes.ErrUserEmpty) {
		return fmt.Errorf("a read without a user was not refused: %v", err)
	}
	var err error
	f.admin, err = f.dial(f.endpoint, "root")
	return err
}

func (f *featureSession) addRole(client *clientv3.Client, name, keys string) error {
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	return cmp.Or(errorOf(client.RoleAdd(f.ctx, name)),
		errorOf(client.RoleGrantPermission(f.ctx, name, keys, clientv3.GetPrefixRangeEnd(keys), readWrite)))
}

// roleAdditions adds roles with one permission each, as root.
func (f *featureSession) roleAdditions() (featureLoad, error) {
	name := func(number int) string { return f.scratchKey(fmt.Sprintf("%x/", f.random("role", number).Uint64())) }
	return featureLoad{
		run: func(call featureCall) error { return f.addRole(f.admin, name(call.number), name(call.number)) },
		verify: func() error {
			for number := range f.calls {
				role, err := f.admin.RoleGet(f.ctx, name(number))
				if err != nil {
					return err
				}
				if len(role.Perm) != 1 || string(role.Perm[0].Key) != name(number) {
					return fmt.Errorf("the role %s has the permissions %v", name(number), role.Perm)
				}
			}
			return nil
		},
	}, nil
}

// logins checks each token with one read.
func (f *featureSession) logins() (featureLoad, error) {
	return repeating(func(featureCall) error {
		client, err := f.dial(f.Endpoint, limitedUser)
		if err != nil {
			return err
		}
		return client.Close()
	})
}

func errorOf[T any](_ T, err error) error {
	return err
}
