# @summary MySQL is installed, reads the directory of failoverd's settings, and lets root log in.
# @api private
#
# @param packages   The packages of MySQL.
# @param unit       MySQL's systemd unit.
# @param directory  Where the settings are written.
# @param is_new     A command that succeeds when the server is in no chain yet.
class failoverd::mysql (
  Array[String] $packages,
  String $unit,
  String $directory,
  String $is_new,
) {
  $path = ['/usr/local/bin', '/usr/bin', '/bin', '/usr/sbin', '/sbin']

  package { $packages:
    ensure => installed,
  }
  # mkdir -p: other modules may have this directory as well.
  exec { "mkdir -p ${directory}":
    creates => $directory,
    path    => $path,
    require => Package[$packages],
  }

  # The /etc/my.cnf of Oracle's RPMs includes no directory.
  if $directory == '/etc/my.cnf.d' {
    exec { 'MySQL reads /etc/my.cnf.d':
      command  => 'printf "\n!includedir /etc/my.cnf.d\n" >>/etc/my.cnf',
      unless   => 'grep -Eqs "^[[:space:]]*!includedir[[:space:]]+/etc/my\.cnf\.d/?[[:space:]]*$" /etc/my.cnf',
      path     => $path,
      provider => shell,
      require  => Exec["mkdir -p ${directory}"],
    }
  }

  if $failoverd::start {
    $login = 'HOME=~root timeout 30 mysql --connect-timeout=10 --execute="SELECT 1"'
    $advice = @(END/L)
      root cannot log in to MySQL. Without that login every stop of MySQL is a kill. Write user and password into the section \
      [client] of ~root/.my.cnf (mode 0600), and run this again. The RPMs of Oracle write a temporary password to \
      /var/log/mysqld.log: change it first, with ALTER USER.
      |- END

    # RPMs start nothing. A server of a chain that somebody stopped stays stopped.
    exec { "systemctl enable --now ${unit}":
      onlyif   => "${is_new} && ! systemctl is-active --quiet ${unit}",
      path     => $path,
      provider => shell,
      require  => Exec["mkdir -p ${directory}"],
    }
    -> exec { 'root logs in to MySQL':
      command  => "${login} || { echo '${advice}'; exit 1; }",
      onlyif   => "systemctl is-active --quiet ${unit}",
      unless   => $login,
      path     => $path,
      provider => shell,
    }
  }
}
