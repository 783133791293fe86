package tcp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// CheckOwner returns an error unless the client of a local connection belongs to root or to the user of this process. It accepts every
// client if the kernel does not tell who owns a socket, as in a sandbox without netlink.
func CheckOwner(client, server *net.TCPAddr) error {
	socket, err := lookUp(client, server)
	switch {
	case errors.Is(err, unix.EPROTONOSUPPORT), errors.Is(err, unix.EAFNOSUPPORT):
		return nil
	case errors.Is(err, unix.ENOENT): // also the answer of a kernel without the module tcp_diag, which cannot find the listener either
		if _, err := lookUp(server, client); errors.Is(err, unix.ENOENT) {
			return nil
		}
		return errors.New("the client is not a process of this machine")
	case err != nil:
		return fmt.Errorf("the client's user is unknown: %w", err)
	case socket.State != unix.BPF_TCP_ESTABLISHED, socket.Inode == 0: // a socket that its process has closed is reported as root's
		return errors.New("the client has closed its connection")
	case socket.UID != 0 && int(socket.UID) != os.Geteuid():
		return fmt.Errorf("the client is user %d, and the node user %d", socket.UID, os.Geteuid())
	}
	return nil
}

// The structures of sock_diag(7). Ports and addresses are big endian, and other numbers have the machine's byte order.
type (
	socketID struct {
		LocalPort, RemotePort [2]byte
		Local, Remote         [16]byte
		Interface             uint32
		Cookie                [2]uint32
	}
	socketRequest struct {
		Header              unix.NlMsghdr
		Family, Protocol, _ uint8
		_                   uint8
		States              uint32
		ID                  socketID
	}
	socketInfo struct {
		_, State, _, _ uint8
		_              socketID
		_, _, _        uint32
		UID, Inode     uint32
	}
)

// lookUp asks the kernel about one socket. /proc/net/tcp has the same, but takes longer to read with every connection of the machine.
func lookUp(local, remote *net.TCPAddr) (info socketInfo, err error) {
	const all = ^uint32(0)
	request := socketRequest{
		Header: unix.NlMsghdr{Len: uint32(binary.Size(socketRequest{})), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST},
		Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: all, ID: socketID{Cookie: [2]uint32{all, all}},
	}
	localIP, remoteIP := local.IP, remote.IP
	if localIP.To4() != nil {
		request.Family, localIP, remoteIP = unix.AF_INET, localIP.To4(), remoteIP.To4()
	}
	copy(request.ID.Local[:], localIP)
	copy(request.ID.Remote[:], remoteIP)
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], uint16(local.Port))
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], uint16(remote.Port))
	encoded, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return info, err
	}
	reply, err := askKernel(encoded)
	if err != nil {
		return info, err
	}
	_, err = binary.Decode(reply, binary.NativeEndian, &info)
	return info, err
}

// askKernel sends a request over netlink, and returns the payload of the reply.
func askKernel(request []byte) ([]byte, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	if _, err := unix.Write(fd, request); err != nil {
		return nil, err
	}
	reply := make([]byte, os.Getpagesize())
	if _, err := unix.Read(fd, reply); err != nil { // the kernel has answered during the write
		return nil, err
	}
	payload := reply[unix.SizeofNlMsghdr:]
	if binary.NativeEndian.Uint16(reply[4:]) == unix.NLMSG_ERROR {
		return nil, unix.Errno(-int32(binary.NativeEndian.Uint32(payload)))
	}
	return payload, nil
}
