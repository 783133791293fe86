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
	// Machine is the hardware's UUID, which only root can read. It tells a container whether it is on the same machine after a reboot.
	Machine string `json:"machine,omitempty"`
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
	machine, _ := os.ReadFile("/sys/class/dmi/id/product_uuid")
	p.Machine = strings.TrimSpace(string(machine))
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

// isOnMachineOf reports whether p and q are on one machine, or in containers on it.
func (p Place) isOnMachineOf(q Place) bool {
	shared := slices.DeleteFunc(slices.Clone(p.Interfaces), func(address string) bool { return !slices.Contains(q.Interfaces, address) })
	switch {
	case p.Boot != "" && p.Boot == q.Boot, p.Machine != "" && p.Machine == q.Machine, slices.ContainsFunc(shared, isUniversal):
		return true
	case p.Host != q.Host:
		return false
	}
	return len(shared) > 0 || len(q.Interfaces) == 0 // the systemd unit of 0.5.0 hid the interfaces
}

// isUniversal reports whether a hardware address was assigned by a manufacturer, and so identifies a machine even if that is renamed.
func isUniversal(address string) bool {
	const locallyAdministered = 0x02
	parsed, err := net.ParseMAC(address)
	return err == nil && parsed[0]&locallyAdministered == 0
}

// isSame reports whether p is the directory that was at q. Another directory under the same name is not: the first may have been renamed.
func (p Place) isSame(q Place) bool {
	if !p.isOnMachineOf(q) {
		return false
	}
	if p.Inode != "" && p.Inode == q.Inode {
		return true
	}
	// The number of a device can change when it is mounted again.
	_, inode, _ := strings.Cut(p.Inode, ":")
	_, former, _ := strings.Cut(q.Inode, ":")
	isSamePath := p.Dir == q.Dir && (p.Address == q.Address || (p.Mounts != "" && p.Mounts == q.Mounts))
	return inode == former && isSamePath
}
