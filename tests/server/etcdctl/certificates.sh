# shellcheck shell=bash
# Creates elliptic-curve CAs and certificates with openssl. Source this file.
#
#   make_authority DIR                          creates DIR/ca.pem and an empty CRL, DIR/crl.pem
#   make_certificate DIR NAME [HOSTS [USAGES]]  DIR/NAME.pem and .key, signed by the authority: for HOSTS, as
#                                               OpenSSL writes them (IP:127.0.0.1,DNS:localhost), and USAGES, such as
#                                               serverAuth,clientAuth
#   revoke_certificate DIR NAME                 adds the certificate to the CRL

make_authority() {
  mkdir -p "$1"
  printf '[ca]\ndefault_ca=ours\n[ours]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=1\n' >"$1/ca.conf"
  : >"$1/index"
  (
    cd "$1" || exit
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ca -keyout ca.key -out ca.pem
    openssl ca -config ca.conf -keyfile ca.key -cert ca.pem -gencrl -out crl.pem
  ) >"$1/log" 2>&1
}

make_certificate() {
  local extensions='basicConstraints=CA:FALSE'
  [[ -z ${3:-} ]] || extensions+=$'\n'"subjectAltName=$3"
  [[ -z ${4:-} ]] || extensions+=$'\n'"extendedKeyUsage=$4"
  echo "$extensions" >"$1/$2.ext"
  (
    cd "$1" || exit
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$2" -keyout "$2.key" -out "$2.csr"
    openssl x509 -req -days 2 -in "$2.csr" -CA ca.pem -CAkey ca.key -CAcreateserial -extfile "$2.ext" -out "$2.pem"
  ) >>"$1/log" 2>&1
}

revoke_certificate() {
  (
    cd "$1" || exit
    openssl ca -config ca.conf -keyfile ca.key -cert ca.pem -revoke "$2.pem"
    openssl ca -config ca.conf -keyfile ca.key -cert ca.pem -gencrl -out crl.new
    mv crl.new crl.pem
  ) >>"$1/log" 2>&1
}
