package hosts

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

// fetchDebs DIR ROOT PACKAGE... fetches the .debs that a stock host lacks for the packages. The hosts themselves reach no mirror.
const fetchDebs = `
set -euo pipefail
dir=$1 root=$2
shift 2
mkdir "$dir"/{changes,work,host}
mount -t overlay overlay -o "lowerdir=$root/db1:$root/platform:$root/base/,upperdir=$dir/changes,workdir=$dir/work" "$dir/host"
cp /etc/hosts /etc/resolv.conf "$dir/host/etc"
chroot "$dir/host" env -i PATH=/usr/sbin:/usr/bin sh -ec 'apt-get clean; apt-get update; apt-get install -y --download-only "$@"' sh "$@"
cp "$dir"/host/var/cache/apt/archives/*.deb "$dir"
umount "$dir/host"
rm -r "$dir"/{changes,work,host}
`

// installTool installs packages of Debian on some hosts.
func (t *trial) installTool(hosts []*Host, packages ...string) {
	t.Helper()
	name := strings.Join(packages, "+")
	debs, err := testenv.Cached(t.Context(), filepath.Base(t.site.root)+"-"+name, nil, func(dir string) error {
		return run("fetch "+name, exec.CommandContext(t.Context(), "unshare",
			append([]string{"--mount", "bash", "-c", fetchDebs, "bash", dir, t.site.root}, packages...)...))
	})
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(filepath.Join(t.site.Share, name), os.DirFS(debs)))
	t.each(hosts, "apt-get install -y /mnt/"+name+"/*.deb")
}

// shareRoles puts the tree's roles into /mnt, and takes failoverd off some hosts, so that a role has to install /mnt/failoverd.deb.
func (t *trial) shareRoles(without ...*Host) {
	t.Helper()
	require.NoError(t, run("copy the roles", exec.CommandContext(t.Context(), "cp", "-rL",
		"../../deploy/ansible", "../../deploy/puppet", t.site.Share)))
	t.each(without, "apt-get purge -y failoverd")
}

func (t *trial) share(name, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(t.site.Share, name), []byte(content), 0o644))
}

// example returns a file of deploy/ in which texts are replaced, given as pairs. Each must be there.
func (t *trial) example(name string, pairs ...string) string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/" + name)
	require.NoError(t, err)
	for i := 0; i < len(pairs); i += 2 {
		require.Contains(t, string(text), pairs[i], name)
	}
	return strings.NewReplacer(pairs...).Replace(string(text))
}

// installAnsible makes the desk the control machine, which reaches the hosts by SSH.
func (t *trial) installAnsible(hosts ...*Host) {
	t.Helper()
	t.each(hosts, `mkdir -p /etc/ssh/sshd_config.d; echo 'SetEnv AWS_EC2_METADATA_DISABLED=true' >/etc/ssh/sshd_config.d/test.conf`)
	require.NoError(t, Each(hosts, func(h *Host) error { return h.OpenUsual(t.Context(), "22") }))
	t.installTool(hosts, "openssh-server", "python3-apt")
	t.installTool([]*Host{t.desk()}, "ansible-core", "openssh-client")
	t.run(t.desk(), `ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cp ~/.ssh/id_ed25519.pub /mnt
		echo 'StrictHostKeyChecking accept-new' >~/.ssh/config`)
	t.each(hosts, "install -D -m 600 /mnt/id_ed25519.pub ~/.ssh/authorized_keys; systemctl start ssh")
}

// playbook runs ansible-playbook in /mnt/ansible. It may take longer than other commands.
func (t *trial) playbook(arguments string) (string, error) {
	return t.desk().Run(t.Context(), "cd /mnt/ansible; ANSIBLE_PIPELINING=true ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 "+
		"timeout 15m ansible-playbook "+arguments)
}

func (t *trial) installPuppet(hosts ...*Host) {
	t.Helper()
	// Facter would ask the metadata services of clouds.
	t.each(hosts, `mkdir -p /etc/facter /etc/puppetlabs/facter; systemctl mask puppet.service
		echo 'facts: {blocklist: [EC2, az_metadata, gce, "cloud.provider"]}' | tee /etc/facter/facter.conf /etc/puppetlabs/facter/facter.conf`)
	t.installTool(hosts, "puppet-agent")
}

// The exit statuses of "puppet apply --detailed-exitcodes".
const (
	puppetUnchanged = 0
	puppetChanged   = 2
	puppetFailed    = 4
)

// puppet applies a manifest, requires one of some exit statuses, and returns all that Puppet said.
func (t *trial) puppet(h *Host, manifest string, statuses ...int) string {
	t.Helper()
	t.share(h.Name+".pp", "class { 'failoverd': source => '/mnt/failoverd.deb' }\n"+manifest)
	cmd := h.Command(t.Context(), "timeout 10m puppet apply --color=false --debug --show_diff --modulepath /mnt/puppet --detailed-exitcodes "+
		"/mnt/"+h.Name+".pp")
	said, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%v", err)
	require.Contains(t, statuses, cmd.ProcessState.ExitCode(), "%s", puppetDebug.ReplaceAll(said, nil))
	return string(said)
}

var puppetDebug = regexp.MustCompile(`(?m)^Debug: .*\n`)

// bootWithUserData reboots a host into cloud-init with a file of deploy/cloud-init, in which texts are replaced as by example.
// The addresses of example.net lead to /mnt.
func (t *trial) bootWithUserData(h *Host, name string, pairs ...string) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", net.JoinHostPort(t.site.Subnet.Machine(), "0"))
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.FileServer(http.Dir(t.site.Share))}}
	server.Start()
	defer server.Close()
	sum, _, _ := strings.Cut(t.run(h, "sha256sum /mnt/failoverd.deb"), " ")
	data := t.example("cloud-init/"+name, append(pairs, strings.Repeat("0", 64), sum,
		"https://packages.example.net/failoverd_1.0.0_amd64.deb", server.URL+"/failoverd.deb")...)
	t.share("user-data", strings.ReplaceAll(data, "https://secrets.example.net", server.URL))

	// The only source is the seed on the disk: no metadata service is asked.
	t.run(h, fmt.Sprintf(`mkdir -p /etc/cloud/cloud.cfg.d /var/lib/cloud/seed/nocloud; touch /etc/cloud/cloud-init.disabled
		printf '%%s\n' 'datasource_list: [NoCloud]' 'network: {config: disabled}' 'apt: {preserve_sources_list: true}' \
			'resize_rootfs: false' 'growpart: {mode: "off"}' 'locale: false' >/etc/cloud/cloud.cfg.d/zz-test.cfg
		printf 'instance-id: %[1]s\nlocal-hostname: %[1]s\n' >/var/lib/cloud/seed/nocloud/meta-data
		mv /mnt/user-data /var/lib/cloud/seed/nocloud`, h.Name))
	t.installTool([]*Host{h}, "cloud-init")
	t.run(h, "rm /etc/cloud/cloud-init.disabled; : >/etc/apt/sources.list") // an update of apt's lists asks nobody
	require.NoError(t, h.Reboot(t.Context()))
	t.awaitScript(h, "test -e /run/cloud-init/result.json")
	t.run(h, "cat /var/log/cloud-init-output.log /run/cloud-init/result.json; jq -e '.v1.errors == []' /run/cloud-init/result.json")
}
