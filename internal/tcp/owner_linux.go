package tcp

import (
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// ownerAttempts allows for the kernel's table omitting a socket if others close while it is read.
const ownerAttempts = 3

// CheckOwner returns an error unless the client of a local connection belongs to root or to the user of this process.
func CheckOwner(client, server *net.TCPAddr) error {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return err
	}
	table := fs.NetTCP6 //nolint:staticcheck // sandboxes such as gVisor lack the netlink interface that replaces it
	if client.IP.To4() != nil {
		table = fs.NetTCP //nolint:staticcheck // likewise
	}
	for range ownerAttempts {
		sockets, err := table()
		if err != nil {
			return err
		}
		for _, s := range sockets {
			isClient := s.LocalAddr.Equal(client.IP) && s.LocalPort == uint64(client.Port)
			isToServer := s.RemAddr.Equal(server.IP) && s.RemPort == uint64(server.Port)
			isOpen := s.St == unix.BPF_TCP_ESTABLISHED && s.Inode != 0 // a socket that its process has closed is listed as root's
			switch {
			case !isClient || !isToServer || !isOpen:
			case s.UID == 0 || s.UID == uint64(os.Geteuid()):
				return nil
			default:
				return fmt.Errorf("the client is user %d, and the node user %d", s.UID, os.Geteuid())
			}
		}
	}
	return errors.New("the client is not a process of this machine")
}
