package setup

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
)

// standbyFlags adds the flags with which "init" and "enroll" found a standby.
func (s *hostSetup) standbyFlags(cmd *cobra.Command) {
	f, in := cmd.Flags(), &s.options.Standby
	f.StringVar(&in.Site, "site", "", "with --peer: the `name` of this site")
	f.StringVar(&in.Peer, "peer", "", "make the product the standby of these MySQL `servers`: [SITE=]HOST[:PORT],...")
	f.StringVar(&in.PeerCA, "peer-ca", "", "with --peer: the `file` with the CA of the peer's servers, which each host gets")
	f.StringVar(&in.PeerUser, "peer-user", "", "migrate from the peer as its administrator, this `user`")
	f.StringVar(&s.peerPasswordFile, "peer-password-file", "", "the `file` with that user's password (default: ask)")
	f.StringVar(&in.DumpFrom, "dump-from", "", "with --peer-user: load a dump of this `host`, a replica whose replication is stopped")
}

// readPeerPassword gets the password of the peer's administrator. Without a file and a terminal it is empty.
func (s *hostSetup) readPeerPassword(ctx context.Context) (err error) {
	switch in := &s.options.Standby; {
	case s.peerPasswordFile != "" && in.PeerUser == "":
		return cli.Usagef("--peer-password-file needs --peer-user")
	case s.peerPasswordFile != "":
		if in.PeerPassword, err = (config.Secret{File: s.peerPasswordFile}).Read(); err != nil {
			return cli.Usagef("--peer-password-file: %s", err)
		}
	case in.PeerUser != "" && s.CheckCanAsk(false, "") == nil:
		in.PeerPassword, err = s.AskUnseen(ctx, "the password of "+in.PeerUser+" at the peer")
	}
	return err
}
