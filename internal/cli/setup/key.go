package setup

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/publish"
)

// KeyCommand returns the command "key".
func (c *Commands) KeyCommand() *cobra.Command {
	return cli.CommandGroup("key", "Make the key that signs the published config", c.keyGenerateCommand())
}

func (c *Commands) keyGenerateCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "generate",
		Short: "Make publish.key for the watchers and publish.pub for the web servers",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			key, err := publish.GenerateKey()
			if err != nil {
				return err
			}
			private, err := key.PEM()
			if err != nil {
				return err
			}
			public, err := key.Public().PEM()
			if err != nil {
				return err
			}
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			privatePath, publicPath := filepath.Join(dir, "publish.key"), filepath.Join(dir, "publish.pub")
			for _, file := range []struct {
				path string
				mode os.FileMode
				body []byte
			}{{privatePath, 0o600, private}, {publicPath, 0o644, public}} {
				if err := writeNew(file.path, file.mode, file.body); err != nil {
					return hintIfExists(err, "to rotate, make the new pair in another --dir, and let everybody trust both public keys for a while")
				}
			}
			c.Printf("%s (key %s) goes to every watcher, the same one; %s to every web server\n", privatePath, key.ID(), publicPath)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "where to write")
	return cmd
}

// writeNew creates a file with this content. It fails if the file exists.
func writeNew(path string, mode os.FileMode, body []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err := file.Write(body); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}
