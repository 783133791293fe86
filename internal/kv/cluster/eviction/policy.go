// Package eviction defines the policies by which keys are deleted when memory is full, and the settings that select them.
//
// The store records how keys are used and chooses the victims, package capacity divides the memory among the partitions, and
// package leader/evictor deletes the victims through the log.
package eviction

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// The names of the settings, in CONFIG SET and in the store.
const (
	PolicySetting    = "maxmemory-policy"
	DatabasesSetting = "maxmemory-policy-databases"
	LimitSetting     = "maxmemory"
)

// Order determines which keys are evicted first.
type Order uint8

// The orders.
const (
	Never Order = iota
	LeastRecentlyUsed
	LeastFrequentlyUsed
	LeastRecentlyModified
	Random
	SoonestExpiry
)

// Policy is the eviction policy of a database. The zero value is noeviction.
type Policy struct {
	Order Order
	// Volatile restricts eviction to keys with a TTL.
	Volatile bool
}

type namedPolicy struct {
	name string
	Policy
}

// policies is in the order in which Redis lists them.
var policies = []namedPolicy{
	{"volatile-lru", Policy{LeastRecentlyUsed, true}},
	{"volatile-lfu", Policy{LeastFrequentlyUsed, true}},
	{"volatile-random", Policy{Random, true}},
	{"volatile-ttl", Policy{SoonestExpiry, true}},
	{"volatile-lrm", Policy{LeastRecentlyModified, true}},
	{"allkeys-lru", Policy{LeastRecentlyUsed, false}},
	{"allkeys-lfu", Policy{LeastFrequentlyUsed, false}},
	{"allkeys-random", Policy{Random, false}},
	{"allkeys-lrm", Policy{LeastRecentlyModified, false}},
	{"noeviction", Policy{}},
}

// Names returns the names of all policies.
func Names() (names []string) {
	for _, p := range policies {
		names = append(names, p.name)
	}
	return names
}

// ParsePolicy returns the policy with a name, ignoring case.
func ParsePolicy(name string) (Policy, error) {
	i := slices.IndexFunc(policies, func(p namedPolicy) bool { return strings.EqualFold(p.name, name) })
	if i < 0 {
		return Policy{}, errors.New("must be one of the following: " + strings.Join(Names(), ", "))
	}
	return policies[i].Policy, nil
}

// String returns the policy's name.
func (p Policy) String() string {
	return policies[slices.IndexFunc(policies, func(n namedPolicy) bool { return n.Policy == p })].name
}

// Set implements flag.Value.
func (p *Policy) Set(name string) (err error) {
	*p, err = ParsePolicy(name)
	return err
}

// Type names the kind of value in the help of a flag.
func (Policy) Type() string { return "policy" }

// Allows reports whether a key with this expiry time, which is 0 for none, may be evicted.
func (p Policy) Allows(expireAt int64) bool {
	return p.Order != Never && (!p.Volatile || expireAt != 0)
}

// Policies holds the policy of each database.
type Policies [ring.Databases]Policy

// Of returns the policy for a stored key.
func (p *Policies) Of(key []byte) Policy { return p[ring.Database(key)%ring.Databases] }

// Overrides holds the policies of the databases that do not use the default one.
type Overrides map[int]Policy

// ParseOverrides parses a list such as "1=noeviction,2=volatile-ttl". It may be empty.
func ParseOverrides(list string) (Overrides, error) {
	out := Overrides{}
	for _, item := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' }) {
		number, name, _ := strings.Cut(item, "=")
		database, err := strconv.Atoi(number)
		if err != nil || database < 0 || database >= ring.Databases {
			return nil, fmt.Errorf("must be a list such as 1=noeviction,2=volatile-ttl, with databases from 0 to %d", ring.Databases-1)
		}
		if _, repeated := out[database]; repeated {
			return nil, fmt.Errorf("must list database %d only once", database)
		}
		if out[database], err = ParsePolicy(name); err != nil {
			return nil, fmt.Errorf("must give each database a policy, which %w", err)
		}
	}
	return out, nil
}

// String returns the list in the form that ParseOverrides reads, sorted by database.
func (o Overrides) String() string {
	var items []string
	for database := range ring.Databases {
		if p, found := o[database]; found {
			items = append(items, fmt.Sprintf("%d=%s", database, p))
		}
	}
	return strings.Join(items, ",")
}

// Set implements flag.Value.
func (o *Overrides) Set(list string) (err error) {
	*o, err = ParseOverrides(list)
	return err
}

// Type names the kind of value in the help of a flag.
func (Overrides) Type() string { return "list" }

// NoOverrides is the stored value of DatabasesSetting for an empty list, which replaces the default like any other list.
const NoOverrides = "none"

// Settings holds the values of PolicySetting and DatabasesSetting. An empty value is not set.
type Settings struct {
	Policy    string `json:"policy,omitempty"`
	Databases string `json:"databases,omitempty"`
}

// Policies returns the policy of each database. If a setting is invalid, as a later version's may be, nothing is evicted.
func (s Settings) Policies() (all Policies) {
	policy, err := ParsePolicy(cmp.Or(s.Policy, Policy{}.String()))
	overrides, overridesErr := ParseOverrides(s.Databases)
	if err != nil || overridesErr != nil {
		return all
	}
	for database := range all {
		all[database] = policy
	}
	for database, p := range overrides {
		all[database] = p
	}
	return all
}

// Config holds the settings that do not come from clients.
type Config struct {
	// Fixed is set in the cluster map, and clients cannot change it.
	Fixed Settings
	// Defaults is set by flags of the node. Each of its settings applies until a client changes it.
	Defaults Settings
}

// Resolve returns the settings that are in effect, given those that clients have stored.
func (c Config) Resolve(stored Settings) Settings {
	s := Settings{
		Policy:    cmp.Or(c.Fixed.Policy, stored.Policy, c.Defaults.Policy, Policy{}.String()),
		Databases: cmp.Or(c.Fixed.Databases, stored.Databases, c.Defaults.Databases),
	}
	if s.Databases == NoOverrides {
		s.Databases = ""
	}
	return s
}

// MemoryLimit returns a node's memory limit, given its own and the stored value of LimitSetting, which can only lower it. A limit
// of 0 means none.
func MemoryLimit(own int64, stored string) int64 {
	if limit, err := strconv.ParseInt(stored, 10, 64); err == nil && limit > 0 && (own == 0 || limit < own) {
		return limit
	}
	return own
}
