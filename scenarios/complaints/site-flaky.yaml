ksim: 1
complaint: site-flaky
reports:
  - 'Support: "Customers get errors from ${app} now and then. It often works when they try again."'
  - 'Monitoring: "The error rate of ${app} is high, but it is not down."'
  - 'A developer: "Every few requests to ${app} fail, and I cannot see a pattern."'
goal: no request to ${app} fails
stage: applications
affectsUsers: true
open: traffic["users"].streak < 20
symptom:
  - name: some requests fail
    when: traffic["users"].failed >= 15 && traffic["users"].up && traffic["users"].longestOutage < duration("1m")
    timeout: 8m
    run: ":"
check:
  - name: no request fails for a minute
    when: traffic["users"].streak >= 60
    timeout: 4m
    run: ":"
