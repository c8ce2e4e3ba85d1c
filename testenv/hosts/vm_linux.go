package hosts

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/failoverd/failoverd/testenv"
)

//go:embed vm.sh
var vmScript string

// BootVirtual switches a host on as a virtual machine, whose own kernel enforces AppArmor. That is many times slower. The host then has
// no /mnt and no firewall, and can only run commands.
func (h *Host) BootVirtual(ctx context.Context, progress func(string)) error {
	if h.Powered() {
		return errors.New(h.Name + " is on")
	}
	tools, err := testenv.FindTools(ctx, "qemu", progress, "qemu-system-x86", "linux-image-cloud-amd64")
	if err != nil {
		return err
	}
	s := h.site
	lower := strings.Join([]string{filepath.Join(s.root, h.Name), s.root + "/platform", s.root + "/base/"}, ":")
	h.machine, err = s.Subnet.StartProgram(h.Name, filepath.Join(s.dir, h.Name+".console"), "unshare", "--mount", "bash", "-c", vmScript,
		"vm.sh", filepath.Join(s.dir, h.Name), lower, tools.Root, h.Address)
	if err != nil {
		return err
	}
	h.virtual = true
	return h.awaitSystemd(ctx, "none")
}

// virtualShell returns the command line that runs a command in the virtual machine.
func (h *Host) virtualShell(command []string) []string {
	return append([]string{"bash", "-ec", fmt.Sprintf(`exec 3<>/dev/tcp/%s/22; echo "${*@Q}" >&3; said=$(cat <&3)
		sed '$d' <<<"$said"; exit "${said##*$'\n'}"`, h.Address), "bash"}, command...)
}
