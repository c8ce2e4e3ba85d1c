package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

// ErrantFilter chooses among the saved errant transactions of a product: those of Plan or, if that is 0, those from Since on.
type ErrantFilter struct {
	Since time.Time
	Plan  uint64
}

// Errant lists the errant transactions that were saved for a product.
type Errant struct {
	// Savings are those that the filter chose, the oldest first. Others counts the rest.
	Savings []Saving `json:"savings"`
	Others  int      `json:"others,omitempty"`
	// Unread has an error for each store that could not be listed.
	Unread []string `json:"unread,omitempty"`
}

// Saving is one set of errant transactions of one server.
type Saving struct {
	// Plans are those that saved the set. There is none if the history does not reach back so far, and several if a rebuild was repeated.
	Plans  []uint64  `json:"plans,omitempty"`
	Server string    `json:"server"`
	At     time.Time `json:"at"`
	// Count is the number of saved transactions. Missing counts those that the server's binary log no longer had.
	Count   int64 `json:"count"`
	Missing int64 `json:"missing,omitempty"`
	// Rewound is true if a rewind cut them off the binary log.
	Rewound bool `json:"rewound,omitempty"`
	// Place is a URL with the bucket. It is HOST:PATH if OnHost is true: no store took them, and the watchers cannot read them.
	Place  string `json:"place"`
	OnHost bool   `json:"onHost,omitempty"`
	// Store is the name of the store that has SQL, the parts of the transactions' text. Error says why no store gives them.
	Store     string      `json:"store,omitempty"`
	SQL       []SavedPart `json:"sql,omitempty"`
	Encrypted bool        `json:"encrypted,omitempty"`
	Error     string      `json:"error,omitempty"`
}

// SavedPart is one object of a Saving. Size and hash are those of the stored bytes.
type SavedPart struct {
	Key    string `json:"key"`
	Bytes  int    `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// SavedBytes is a piece of a SavedPart, as it is stored.
type SavedBytes struct {
	Data []byte `json:"data"`
}

// Errant lists the saved errant transactions of a product.
func (c *Client) Errant(ctx context.Context, product string, wanted ErrantFilter) (Errant, error) {
	return get[Errant](ctx, c, "/v1/products/"+url.PathEscape(product)+"/errant",
		url.Values{"since": {wanted.Since.UTC().Format(time.RFC3339)}, "plan": {strconv.FormatUint(wanted.Plan, 10)}})
}

// SavedPart returns the stored bytes of a part, which may be encrypted. It fails if they do not have the part's hash.
func (c *Client) SavedPart(ctx context.Context, product, store string, part SavedPart) (stored []byte, err error) {
	for len(stored) < part.Bytes {
		piece, err := get[SavedBytes](ctx, c, "/v1/products/"+url.PathEscape(product)+"/errant/part",
			url.Values{"store": {store}, "key": {part.Key}, "offset": {strconv.Itoa(len(stored))}})
		if err != nil {
			return nil, err
		}
		if len(piece.Data) == 0 {
			break
		}
		stored = append(stored, piece.Data...)
	}
	if sum := sha256.Sum256(stored); hex.EncodeToString(sum[:]) != part.SHA256 {
		return nil, fmt.Errorf("%s is damaged: it differs from what was saved", part.Key)
	}
	return stored, nil
}
