package conn

import "github.com/pingcap/tidb/pkg/parser/auth"

// HashPlugin is the authentication plugin that takes the hashes of HashPassword.
const HashPlugin = "caching_sha2_password"

// HashPassword returns a salted hash, as mysql.user has it.
func HashPassword(password string) []byte { return []byte(auth.NewHashPassword(password, HashPlugin)) }
