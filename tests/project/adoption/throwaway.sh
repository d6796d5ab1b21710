#!/usr/bin/env bash
# Runs a command on an overlay of the root file system, and discards the command's changes. Run this script under
# `unshare --mount --pid`.
#
#   throwaway.sh DIRECTORY COMMAND...       DIRECTORY is visible in the overlay too
set -euo pipefail
folder="$1"
shift
mount -t tmpfs tmpfs /mnt
mkdir /mnt/changes /mnt/work /mnt/copy
mount -t overlay overlay -o lowerdir=/,upperdir=/mnt/changes,workdir=/mnt/work /mnt/copy
mount -t proc proc /mnt/copy/proc
mount --rbind /dev /mnt/copy/dev
mkdir -p "/mnt/copy$folder"
mount --bind "$folder" "/mnt/copy$folder"
LOCKSTEP_THROWAWAY=yes chroot /mnt/copy "$@"
