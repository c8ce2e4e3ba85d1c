package farm

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/failoverd/failoverd/internal/publish"
)

// Published waits, as a web server of the product does, until the watcher at that URL serves a config with a higher epoch.
// It returns that epoch.
func (s *Site) Published(ctx context.Context, watcher, product string, epoch uint64) (uint64, error) {
	for version := uint64(0); ; {
		d, err := s.config(ctx, fmt.Sprintf("%s%s?product=%s&after=%d&wait=60s", watcher, publish.FeedPath, product, version))
		if err != nil {
			return 0, fmt.Errorf("the config of %s after epoch %d: %w", product, epoch, err)
		}
		if version = d.Version; d.Products[product].Epoch > epoch {
			return d.Products[product].Epoch, nil
		}
	}
}

func (s *Site) config(ctx context.Context, url string) (*publish.Document, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := s.web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the watcher answered %s", response.Status)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	return publish.Decode(body)
}
