# Somebody asks for a certificate, an administrator approves it, and with it he may do what his roles allow.
ksim: 1
name: a-user-of-ones-own
cluster: {topology: single, workers: 1}
steps:
  - at: 5s
    run: |
      openssl genrsa -out alice.key 2048
      openssl req -new -key alice.key -subj "/CN=alice/O=developers" -out alice.csr
      cat <<EOF | kubectl apply -f -
      apiVersion: certificates.k8s.io/v1
      kind: CertificateSigningRequest
      metadata:
        name: alice
      spec:
        request: $(cat alice.csr | base64 | tr -d "\n")
        signerName: kubernetes.io/kube-apiserver-client
        expirationSeconds: 86400
        usages:
        - client auth
      EOF
  - {at: 10s, run: kubectl get csr, output: 'alice .*kubernetes.io/kube-apiserver-client +kubernetes-admin +24h +Pending'}
  - {at: 11s, run: kubectl certificate approve alice, output: certificatesigningrequest.certificates.k8s.io/alice approved}
  - {at: 15s, run: kubectl get csr alice, output: 'Approved,Issued'}
  - at: 16s
    run: |
      kubectl get csr alice -o jsonpath='{.status.certificate}' | base64 -d > alice.crt
      openssl x509 -in alice.crt -noout -subject -enddate
    output: 'subject=CN = alice, O = developers'
  - at: 20s
    run: |
      kubectl config set-credentials someone --client-key=alice.key --client-certificate=alice.crt --embed-certs=true
      kubectl config set-context alice --cluster=kubernetes --user=someone
      kubectl --context alice get pods
    exit: 1
    output: 'pods is forbidden: User "alice" cannot list resource "pods" in API group "" in the namespace "default"'
  - at: 25s
    run: |
      kubectl create role reader --verb=get,list --resource=pods
      kubectl create rolebinding developers --role=reader --group=developers
      kubectl --context alice auth whoami
      kubectl --context alice get pods
    output: 'alice\n.*developers(.|\n)*No resources found in default namespace'
  - {at: 30s, run: kubectl create -f old.yaml, exit: 1, output: 'PEM block type must be CERTIFICATE REQUEST'}
  - {at: 31s, run: kubectl create -f real.yaml, output: created}
  - {at: 32s, run: kubectl certificate approve real}
  - {at: 33s, run: kubectl get csr real, output: 'Approved,Failed'}
  - {at: 2h5m, run: kubectl get csr alice, exit: 1, output: not found}
files:
  admin:
    old.yaml: |
      apiVersion: certificates.k8s.io/v1
      kind: CertificateSigningRequest
      metadata: {name: old}
      spec: {request: aGVsbG8=, signerName: kubernetes.io/kube-apiserver-client, usages: [client auth]}
    real.yaml: |
      apiVersion: certificates.k8s.io/v1
      kind: CertificateSigningRequest
      metadata: {name: real}
      spec:
        request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlJQld6Q0J4UUlCQURBY01Rd3dDZ1lEVlFRS0RBTnZjSE14RERBS0JnTlZCQU1NQTJKdllqQ0JuekFOQmdrcQpoa2lHOXcwQkFRRUZBQU9CalFBd2dZa0NnWUVBdUJ6S1BxbjQxTVFUcWNsbitqZTVnUGl5T1poeTg5Vkl6OWR2ClhqZWUyVWl0MWpFV2doYnpLOGZkb3F4QzVWbk5zN3RadFBla0hJcjFBSjkxYmdReHlSTXJTQ1RtVWRobzFDQTUKUGIzdjZoeUpKTmZkVDhqeGR0UWc2eHpFZ3l3ZFVwMzNyWWJUd3V2WnFaRTRwc29wZmttSUc5TS9GUnFiamc5WgpReDR6WmxNQ0F3RUFBYUFBTUEwR0NTcUdTSWIzRFFFQkN3VUFBNEdCQUZKKzZEMG5xQUJmUVJ5dFpCS0JENzNrCitjaFhYRDY5b2pqVlhJaTdYbnUyWDNabjQ0akhHNFJlb2xESlhWKzZQMVF4ZFhuT09vTUVIU3l6UVR4Nk8zTFoKZThnWmhiTFNsTVhEVFlydFFGZTJmTzZvRUZXSitxK2JNd0l3RjdCektxbERZZHBlditBOE11bStNdVQ2eE9uSQpvb3hqazZCNmU0UkI5RjlwTnVmegotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
        signerName: kubernetes.io/kube-apiserver-client
        usages: [client auth, server auth]
