# shellcheck shell=bash
# Builds a container's file system, prints "ready", and keeps the namespaces alive until its input ends.
# ContainerNetwork starts this script in private mount, network and host name namespaces.
# Usage: container.sh ROOT BINARIES DOTNET HOSTNAME IMAGE-COMMAND [KIND SOURCE TARGET]...
set -eu
[ "$(readlink /proc/$$/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ] || { echo "Run this script only through the tests."; exit 1; }
root=$1 binaries=$2 dotnet=$3 name=$4 image_command=$5
shift 5
umask 022
hostname "$name"

attach() {
  if [ -d "$1" ]; then mkdir -p "$root$2"; else mkdir -p "$root${2%/*}" && touch "$root$2"; fi
  mount --bind -o "$3" "$1" "$root$2"
}

# The base image is this machine's /usr, read-only. aq is the build under test, with the installed runtime.
mount -t tmpfs -o mode=755 tmpfs "$root"
for folder in /usr /bin /sbin /lib /lib64; do
  if [ -L $folder ]; then cp -P $folder "$root"; elif [ -d $folder ]; then attach $folder $folder ro; fi
done
for device in null urandom; do attach /dev/$device /dev/$device rw; done
mkdir -p "$root"/{proc,tmp,etc/dotnet}
mount --rbind /proc "$root/proc"
attach "$binaries" /opt/aq ro
attach "$dotnet" /opt/dotnet ro
echo /opt/dotnet >"$root/etc/dotnet/install_location"
printf '%s: files\n' hosts passwd group >"$root/etc/nsswitch.conf"
printf '%s\n' root:x:0:0::/root:/bin/sh app:x:1654:1654::/home/app:/bin/sh >"$root/etc/passwd"
install -d -o 1654 -g 1654 "$root/home/app"
mount -t tmpfs -o mode=755 tmpfs "$root/usr/local/bin"
ln -s /opt/aq/aq "$root/usr/local/bin/aq"
chroot "$root" sh -c "$image_command"

while [ $# -gt 0 ]; do
  case $1 in
    # As in Docker, an empty volume gets the owner and mode of the image's directory.
    volume)
      [ -n "$(ls -A "$2")" ] || { chown --reference "$root$3" "$2" && chmod --reference "$root$3" "$2"; }
      attach "$2" "$3" rw ;;
    *) attach "$2" "$3" "$1" ;;
  esac
  shift 3
done

mount -o remount,ro,bind "$root"
echo ready
exec cat
