ksim: 1
complaint: site-down
reports:
  - 'Support: "Customers say that ${app} is down. I have tried it, and I get nothing but errors."'
  - 'Monitoring: "All requests to ${app} are failing."'
  - 'The product owner: "Is ${app} offline? Nobody can get in."'
goal: users get answers from ${app}
stage: applications
affectsUsers: true
open: '!traffic["users"].up'
symptom:
  - name: all requests fail
    when: '!traffic["users"].up && traffic["users"].longestOutage > duration("30s")'
    timeout: 8m
    run: ":"
check:
  - name: users get answers
    when: traffic["users"].streak >= 30
    timeout: 4m
    run: ":"
