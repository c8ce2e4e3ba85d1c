# What is in the packages. The paths on the left are those of the tree that packaging/build makes.
name: failoverd
arch: ${ARCH}
version: ${VERSION}
section: database
priority: optional
maintainer: The failoverd developers <failoverd@users.noreply.github.com>
homepage: https://github.com/failoverd/failoverd
license: Apache-2.0
description: |
  Automatic failover for MySQL
  Three watchers probe every MySQL server of a replication chain. When the
  master dies, they promote a replica without losing an acknowledged write, and
  publish a signed config that every web server follows. Backups go to object
  stores.
  .
  One program has all the parts: watcher, follower, dump service and commands.
recommends: [ca-certificates]

contents:
  - {src: failoverd, dst: /usr/bin/failoverd, file_info: {mode: 0755}}
  - {src: "systemd/*.{service,timer}", dst: /usr/lib/systemd/system/}
  - {src: systemd/failoverd.sysusers.conf, dst: /usr/lib/sysusers.d/failoverd.conf}
  - {src: man/*.gz, dst: /usr/share/man/man1/}
  - {src: completions/failoverd.bash, dst: /usr/share/bash-completion/completions/failoverd}
  - {src: completions/failoverd.fish, dst: /usr/share/fish/vendor_completions.d/failoverd.fish}
  - {src: completions/failoverd.zsh, dst: /usr/share/zsh/vendor-completions/_failoverd, packager: deb}
  - {src: completions/failoverd.zsh, dst: /usr/share/zsh/site-functions/_failoverd, packager: rpm}
  - {src: copyright, dst: /usr/share/doc/failoverd/copyright}
  - {src: packaging/changelog.gz, dst: /usr/share/doc/failoverd/changelog.gz, packager: deb}
  - {src: packaging/deb/lintian-overrides, dst: /usr/share/lintian/overrides/failoverd, packager: deb}
  - {src: deploy, dst: /usr/share/doc/failoverd/examples, type: tree}
  # The manual. Its pages link to the examples as deploy/.
  - {src: docs, dst: /usr/share/doc/failoverd/docs, type: tree}
  - {src: "*.md", dst: /usr/share/doc/failoverd/}
  - {src: examples, dst: /usr/share/doc/failoverd/deploy, type: symlink}
  - {src: packaging/deb/before-dpkg, dst: /usr/libexec/failoverd/before-dpkg, file_info: {mode: 0755}, packager: deb}
  - {src: packaging/deb/dpkg.cfg, dst: /etc/dpkg/dpkg.cfg.d/failoverd, type: config|noreplace, packager: deb}
  # The configuration itself is made by people or by their tools. The package has no file of its name, so that an
  # upgrade never asks about it.
  - {src: packaging/README, dst: /etc/failoverd/README, type: config|noreplace}
  - {src: packaging/deb/needrestart.conf, dst: /etc/needrestart/conf.d/failoverd.conf, type: config|noreplace, packager: deb}
  - {dst: /etc/failoverd/secrets, type: dir, file_info: {mode: 0700}}

overrides:
  deb:
    depends: [systemd | systemd-standalone-sysusers | systemd-sysusers]
    scripts: {postinstall: packaging/deb/postinst, preremove: packaging/deb/prerm, postremove: packaging/deb/postrm}
  rpm:
    depends: [systemd]
    scripts: {postinstall: packaging/rpm/post, preremove: packaging/rpm/preun, postremove: packaging/rpm/postun}
rpm:
  summary: Automatic failover for MySQL
  buildhost: localhost # the name of the machine would differ
