<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="ksim" tests="3" failures="2">
  <testsuite name="node-failure (seed 1)" tests="3" failures="2" time="720.000">
    <testcase name="NotReady comes a grace period after the last heartbeat" classname="node-failure" time="110.000">
      <system-out>1:50, wanted 1:43 to 1:55</system-out>
    </testcase>
    <testcase name="the ReplicaSet&#39;s pod is replaced" classname="node-failure" time="412.000">
      <failure message="after 5 min 50 s without it"></failure>
      <system-out>after 5 min 50 s without it</system-out>
    </testcase>
    <testcase name="step: it returns" classname="node-failure" time="480.000">
      <failure message="exit status 1, wanted 0"></failure>
    </testcase>
  </testsuite>
</testsuites>
