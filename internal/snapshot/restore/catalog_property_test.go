package restore

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// TestAlteredCatalogNeverRestoresWrongRows drops, repeats and swaps every piece of random catalogs. The checksums of
// all objects stay right, as when the program that wrote them was at fault.
func TestAlteredCatalogNeverRestoresWrongRows(t *testing.T) {
	refused, harmless := 0, 0
	for seed := range uint64(20) {
		store, codec, made := madeIn(t)
		packer := snapshot.NewPacker(store, codec, snapshot.DataPrefix(product, made.ID)+"random-")
		data, want := randomTable(t, rand.New(rand.NewPCG(seed, 0)), packer)
		m := made.Manifest
		m.Checked = seed%2 == 0 // without it, nothing but the rows themselves tells
		m.Tables = []snapshot.TableSummary{{TableID: itemTable.ID()}}
		for _, row := range want {
			m.Tables[0].Rows++
			m.Tables[0].Bytes += int64(len(row))
			m.Tables[0].Sum.Add(row)
		}
		if seed >= 12 && len(data.Deltas) > 0 { // a before image of a row that was put back without the log
			data.Deltas[0].Replaces.Add(itemRow(20, "put back"))
			m.Tables[0].Sum.Remove(itemRow(20, "put back"))
			m.Tables[0].Rows--
		}
		for how, altered := range alterations(data) {
			plain, err := json.Marshal(snapshot.Catalog{Tables: []snapshot.TableData{altered}})
			require.NoError(t, err)
			m.Catalog, err = snapshot.PutEncoded(t.Context(), store, codec, fmt.Sprint(made.Catalog.Key, refused+harmless), plain)
			require.NoError(t, err)
			choice := Choice{From: snapshot.NamedStore{Store: store}, Manifest: m, codec: codec}
			for name, restore := range map[string]func(*testing.T, Choice, *pretender) error{"load": loadInto, "export": exportInto} {
				server := &pretender{}
				if err := restore(t, choice, server); err != nil {
					require.NotEqual(t, "nothing", how, "seed %d, %s: %v", seed, name, err)
					require.Error(t, restore(t, choice, server), "seed %d, %s resumed: %s", seed, name, how)
					refused++
					continue
				}
				require.Equal(t, want, server.rows, "seed %d, %s: %s", seed, name, how)
				harmless++
			}
		}
	}
	t.Logf("%d refused, %d with the right rows", refused, harmless)
	require.Greater(t, refused, harmless)
}

func loadInto(t *testing.T, c Choice, server *pretender) error {
	_, err := LoadSnapshot(t.Context(), LoadRequest{Store: c.From.Store, Codec: c.codec, Manifest: c.Manifest, Target: server, Workers: 1})
	return err
}

func exportInto(t *testing.T, c Choice, server *pretender) error {
	contents, err := c.Contents(t.Context())
	if err != nil {
		return err
	}
	server.rows, server.done = map[string][]byte{}, Checkpoint{itemTable.ID(): {Pieces: map[string]bool{}}}
	rows := contents.Rows(t.Context(), itemTable.ID())
	for i, d := range append([]DeltaRows{{Upserts: rows.Base}}, rows.Deltas...) {
		if err := server.Apply(t.Context(), itemTable, fmt.Sprint(i), d.Deletes, d.Upserts); err != nil {
			return err
		}
	}
	return nil
}

// randomTable stores three chunks and some deltas that touch the same few keys. It returns the rows as a pretender holds them.
func randomTable(t *testing.T, random *rand.Rand, packer *snapshot.Packer) (snapshot.TableData, map[string][]byte) {
	data, rows := snapshot.TableData{TableID: itemTable.ID()}, map[string][]byte{}
	piece := func(ids []int, deletes bool) (c snapshot.Chunk, replaced snapshot.Sum) {
		var plain []byte
		for _, id := range ids {
			row := itemRow(id, fmt.Sprint(100+random.IntN(900)))
			key := string(row[1:5])
			if old, was := rows[key]; was {
				replaced.Add(old)
			}
			if rows[key] = row; deletes {
				row = itemKey(id, "")
				delete(rows, key)
			}
			plain, c.Rows, c.Raw = snapshot.AppendRow(plain, row), c.Rows+1, c.Raw+int64(len(row))
			c.Sum.Add(row)
		}
		var err error
		c.Ref, err = packer.Add(t.Context(), plain)
		require.NoError(t, err)
		return c, replaced
	}
	for first := 0; first < 9; first += 3 {
		chunk, _ := piece([]int{first, first + 1, first + 2}, false)
		data.Chunks = append(data.Chunks, chunk)
	}
	for range random.IntN(6) {
		deletes := random.IntN(3) == 0
		chunk, replaced := piece(random.Perm(11)[:2], deletes)
		delta := snapshot.Delta{Upserts: &chunk, Replaces: replaced}
		if deletes {
			delta.Deletes, delta.Upserts = &chunk, nil
		}
		data.Deltas = append(data.Deltas, delta)
	}
	require.NoError(t, packer.Flush(t.Context()))
	return data, maps.Clone(rows)
}

// alterations yields the table as it is, and then with each piece dropped, repeated, put in the place of each other one, and
// swapped with it.
func alterations(data snapshot.TableData) iter.Seq2[string, snapshot.TableData] {
	return func(yield func(string, snapshot.TableData) bool) {
		alter := func(how string, change func(d *snapshot.TableData, pieces []*snapshot.Chunk)) {
			d := snapshot.TableData{TableID: data.TableID, Chunks: slices.Clone(data.Chunks), Deltas: slices.Clone(data.Deltas)}
			var pieces []*snapshot.Chunk
			for i := range d.Chunks {
				pieces = append(pieces, &d.Chunks[i])
			}
			for i := range d.Deltas {
				for _, side := range []**snapshot.Chunk{&d.Deltas[i].Deletes, &d.Deltas[i].Upserts} {
					if *side != nil {
						*side = new(**side)
						pieces = append(pieces, *side)
					}
				}
			}
			change(&d, pieces)
			yield(how, d) // the test reads all
		}
		alter("nothing", func(*snapshot.TableData, []*snapshot.Chunk) {})
		for i := range data.Chunks {
			alter(fmt.Sprint("drop chunk ", i), func(d *snapshot.TableData, _ []*snapshot.Chunk) { d.Chunks = slices.Delete(d.Chunks, i, i+1) })
			alter(fmt.Sprint("repeat chunk ", i), func(d *snapshot.TableData, _ []*snapshot.Chunk) { d.Chunks = append(d.Chunks, d.Chunks[i]) })
		}
		for i := range data.Deltas {
			alter(fmt.Sprint("drop delta ", i), func(d *snapshot.TableData, _ []*snapshot.Chunk) { d.Deltas = slices.Delete(d.Deltas, i, i+1) })
			alter(fmt.Sprint("repeat delta ", i), func(d *snapshot.TableData, _ []*snapshot.Chunk) { d.Deltas = append(d.Deltas, d.Deltas[i]) })
			for k := range i {
				alter(fmt.Sprint("swap deltas ", i, k), func(d *snapshot.TableData, _ []*snapshot.Chunk) {
					d.Deltas[i], d.Deltas[k] = d.Deltas[k], d.Deltas[i]
				})
			}
		}
		for i := range len(data.Chunks) + len(data.Deltas) {
			for k := range i {
				for how, change := range map[string]func(a, b *snapshot.Chunk){
					"swap pieces ":         func(a, b *snapshot.Chunk) { *a, *b = *b, *a },
					"swap references ":     func(a, b *snapshot.Chunk) { a.Ref, b.Ref = b.Ref, a.Ref },
					"overwrite earlier ":   func(a, b *snapshot.Chunk) { *b = *a },
					"overwrite later one ": func(a, b *snapshot.Chunk) { *a = *b },
				} {
					alter(fmt.Sprint(how, i, k), func(_ *snapshot.TableData, pieces []*snapshot.Chunk) { change(pieces[i], pieces[k]) })
				}
			}
		}
	}
}
