# A new server of a chain. On the first watcher: failoverd token create --role database --product shop
# Let Hiera have the token encrypted. It is needed until the first run has finished.
class { 'failoverd::enroll':
  roles => ['database'],
  zone  => 'b',
  token => lookup('failoverd_token', { 'default_value' => undef }),
}
