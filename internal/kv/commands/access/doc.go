// Package access implements authentication and access control lists.
//
// Users is an immutable snapshot of the user list at one revision. Users.Apply produces the next revision, and nodes
// exchange lists as JSON (Users.Encode, Decode). A server loads the current snapshot, uses it to authenticate the
// client (Users.Login, Users.Anonymous), and then authorizes each request (User.Check, User.MayRead).
//
// Rules follow ACL SETUSER in Redis 7.2, with the database rules of Valkey 9.1. The permissions that a command needs are derived
// from its categories and key specs in the command table, so adding a command requires no change here.
//
// Passwords are stored as SHA-256 hashes, because that is what # rules contain. Apart from User.Rules, User.Passwords
// and Users.Encode, no output of this package contains a password or a hash.
package access
