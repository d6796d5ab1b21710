# This part of ./run installs Debian's packages, or elsewhere finds the libraries.
# shellcheck shell=bash disable=SC2154  # ./run and its other parts define the variables.

# These are the options that let Bazel find libraries outside the compiler's own directories.
library_options=()

# This is true while a small program is built, which needs only the first group of third_party/packages.txt and these
# pkg-config modules. //tools/cmake:small_programs_test compares the modules with the BUILD files.
is_small=false
small_modules=(CLI11 nlohmann_json protobuf zlib)

# Without Debian's packages, the build uses what pkg-config finds. This names whatever is missing, and exits.
find_libraries() {
  local name directory includes
  local -a modules missing=()
  for name in bazel "${CC:-gcc}" pkg-config protoc python3 setpriv; do
    command -v "$name" >/dev/null || missing+=("the program $name")
  done
  mapfile -t modules < <(echo absl_base && "$root/tools/cmake/generate.py" | grep -oP 'pkg:\K[\w-]+' | sort -u)
  if $is_small; then modules=(absl_base "${small_modules[@]}"); fi
  for name in "${modules[@]}"; do
    pkg-config --exists "$name" 2>/dev/null || missing+=("the library $name")
  done
  if [[ ${#missing[@]} -gt 0 ]]; then
    printf '  %s\n' "${missing[@]}" >&2
    die 1 'install the above (libraries with their headers), or add their directories to PATH and PKG_CONFIG_PATH'
  fi
  library_options=()
  includes="$(pkg-config --cflags-only-I "${modules[@]}" | tr ' ' '\n' | sed -n 's/^-I//p' | sort -u | paste -sd :)"
  if [[ -n $includes ]]; then library_options+=(--{repo,action,host_action}_env="CPLUS_INCLUDE_PATH=$includes"); fi
  while read -r directory; do
    library_options+=("--linkopt=-L$directory" "--linkopt=-Wl,-rpath,$directory")
  done < <(pkg-config --libs-only-L "${modules[@]}" | tr ' ' '\n' | sed -n 's/^-L//p' | sort -u)
}

# Exits unless the compiler that Bazel will choose is GCC 16 or later. $CC may name another one, which is not checked.
require_compiler() {
  local version
  [[ -n ${CC:-} ]] && return
  version="$(gcc -dumpversion 2>/dev/null)" || version=0
  ((${version%%.*} >= 16)) ||
    die 1 "Lockstep needs GCC 16, but the gcc on the PATH is ${version/#0/missing}: see the top of docs/install.md"
}

# Installs the packages of third_party/packages.txt, and those given, that are missing. Nothing missing: no call to apt.
install_packages() {
  local -a wanted missing as_root=()
  require_compiler
  mapfile -t wanted < <(
    awk -v is_small="$is_small" '/^#/ { group++; next } is_small == "false" || group == 1' "$root/third_party/packages.txt"
    printf '%s\n' "$@" | grep .
  )
  if ! command -v dpkg-query >/dev/null; then
    if [[ $# -gt 0 ]]; then say "This verb also needs the equivalents of these Debian packages: $*"; fi
    find_libraries
    return
  fi
  mapfile -t missing < <(
    # A package may be installed under a new name that provides the old one, as on Debian 13.
    dpkg-query -W -f='${db:Status-Status} ${Package} ${Provides}\n' | tr , ' ' |
      awk -v wanted="${wanted[*]}" \
        '$1 == "installed" { for (i = 2; i <= NF; i++) have[$i] } END { n = split(wanted, w, " "); for (i = 1; i <= n; i++) if (!(w[i] in have)) print w[i] }'
  )
  [[ ${#missing[@]} -eq 0 ]] && return
  say "Installing from Debian: ${missing[*]}"
  if [[ $EUID -ne 0 ]]; then
    command -v sudo >/dev/null || die 1 "not root and no sudo: run  apt-get install ${missing[*]}"
    as_root=(sudo)
  fi
  local log="$state/apt.log"
  # Verbs that run side by side take turns, because apt does not wait for all of its locks.
  as_root=(flock "$state/apt.lock" "${as_root[@]}")
  "${as_root[@]}" apt-get update -q </dev/null >"$log" 2>&1 || say "apt-get update failed; continuing with the existing package lists"
  if ! "${as_root[@]}" "$root/tools/apt_install.sh" "${missing[@]}" </dev/null >>"$log" 2>&1; then
    tail -n 20 "$log" >&2
    die 1 "apt-get could not install the packages above (full log: $log)"
  fi
}

# Unpacks the Debian packages $2... into the directory $1, unless it exists. Installing them would add users and services.
unpack_packages() {
  local directory="$1"
  [[ -d $directory ]] && return
  say "Unpacking from Debian into $directory, without installing: ${*:2}"
  mkdir -p "$directory.new"
  (
    cd "$directory.new"
    apt-get download -q "${@:2}" || { apt-get update -q && apt-get download -q "${@:2}"; }
  ) </dev/null >"$state/apt.log" 2>&1 || die 1 "apt-get could not download them; try apt-get update (log: $state/apt.log)"
  find "$directory.new" -maxdepth 1 -name '*.deb' -exec dpkg-deb --extract {} "$directory.new" \; -delete
  mv "$directory.new" "$directory"
}

# This is the PATH of Bazel's tests. It is the same in every clone, so that clones share their test results.
test_path=/usr/local/bin:/usr/bin:/bin

# Puts the server $1, from the package $2, on the PATH. Installing that would start it as a service.
provide_server() {
  local directory="$HOME/.cache/lockstep-$1"
  if PATH="$test_path" command -v "$1" >/dev/null || ! command -v dpkg-deb >/dev/null; then return; fi
  unpack_packages "$directory" "$2"
  test_path+=":$directory/usr/bin"
  export PATH="$PATH:$directory/usr/bin"
}

provide_etcd() { provide_server etcd etcd-server; }

install_test_packages() {
  local -a packages
  mapfile -t packages <"$root/third_party/test_packages.txt"
  install_packages "${packages[@]}"
  provide_etcd
  provide_server prometheus prometheus
}
