package origin

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Place is where a node runs on its volume. It is stored on the volume, so its JSON tags are part of the stored format.
type Place struct {
	// Host and Interfaces identify a machine across reboots. Clones of a virtual machine or a container differ in the latter.
	Host       string   `json:"host,omitempty"`
	Interfaces []string `json:"interfaces,omitempty"` // hardware addresses
	// Boot identifies the running kernel, which a container shares with its successor.
	Boot string `json:"boot,omitempty"`
	// Mounts identifies the mount namespace. A path means the same only within it.
	Mounts string `json:"mounts,omitempty"`
	// Dir is the absolute path of the data directory, and Inode its device and inode number, which renaming it does not change.
	Dir   string `json:"dir,omitempty"`
	Inode string `json:"inode,omitempty"`
	// Address is the advertised peer address.
	Address string `json:"address,omitempty"`
}

// Locate returns the place of a data directory on this machine, without Address. It omits what it cannot find out.
func Locate(dir string) (p Place) {
	p.Host, _ = os.Hostname()
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		if slices.ContainsFunc(i.HardwareAddr, func(b byte) bool { return b != 0 }) {
			p.Interfaces = append(p.Interfaces, i.HardwareAddr.String())
		}
	}
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	p.Boot = strings.TrimSpace(string(boot))
	p.Mounts, _ = os.Readlink("/proc/self/ns/mnt")
	p.Dir, _ = filepath.Abs(dir)
	if resolved, err := filepath.EvalSymlinks(p.Dir); err == nil {
		p.Dir = resolved
	}
	if info, err := os.Stat(dir); err == nil {
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			p.Inode = fmt.Sprintf("%d:%d", s.Dev, s.Ino)
		}
	}
	return p
}

func (p Place) isOnHostOf(q Place) bool {
	shared := func(address string) bool { return slices.Contains(q.Interfaces, address) }
	return p.Host == q.Host && (len(p.Interfaces)+len(q.Interfaces) == 0 || slices.ContainsFunc(p.Interfaces, shared))
}

// isSame reports whether no other node can be running at q while one runs at p: it is the same directory, or one that was put in its
// place.
func (p Place) isSame(q Place) bool {
	if p.Inode != "" && p.Inode == q.Inode && (p.isOnHostOf(q) || p.Boot != "" && p.Boot == q.Boot) {
		return true
	}
	return p.isOnHostOf(q) && p.Dir == q.Dir && (p.Address == q.Address || p.Mounts != "" && p.Mounts == q.Mounts)
}

// isNextTo reports whether q is another directory that can be inspected from p.
func (p Place) isNextTo(q Place) bool {
	return p.Dir != q.Dir && p.isOnHostOf(q) && p.Mounts == q.Mounts
}
