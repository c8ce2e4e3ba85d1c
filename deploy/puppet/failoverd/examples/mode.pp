# On one watcher, once the servers of shop have enrolled. Let Hiera have your copy of /etc/failoverd/identity.txt encrypted.
class { 'failoverd::mode':
  product  => 'shop',
  identity => lookup('failoverd_identity', { 'default_value' => undef }).then |$copy| { Sensitive($copy.unwrap) },
}
