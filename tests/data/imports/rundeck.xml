<joblist>
  <job>
    <context>
      <options preserveOrder='true'>
        <option name='service' value='nginx' />
      </options>
    </context>
    <defaultTab>nodes</defaultTab>
    <description>Nightly restart</description>
    <executionEnabled>true</executionEnabled>
    <group>web/ops</group>
    <id>1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b001</id>
    <loglevel>INFO</loglevel>
    <name>restart</name>
    <nodeFilterEditable>false</nodeFilterEditable>
    <plugins />
    <retry>2</retry>
    <schedule>
      <month month='*' />
      <time hour='02' minute='30' seconds='0' />
      <weekday day='*' />
      <year year='*' />
    </schedule>
    <scheduleEnabled>true</scheduleEnabled>
    <sequence keepgoing='false' strategy='node-first'>
      <command>
        <exec>systemctl restart ${option.service}</exec>
      </command>
    </sequence>
    <timeZone>Europe/Berlin</timeZone>
    <uuid>1d7f6a52-9b1c-4c1e-8c43-0d4ad1a6b001</uuid>
  </job>
  <job>
    <description></description>
    <name>monthly</name>
    <schedule>
      <dayofmonth />
      <month day='15' month='*' />
      <time hour='06' minute='00' seconds='0' />
      <year year='*' />
    </schedule>
    <sequence keepgoing='false' strategy='node-first'>
      <command>
        <errorhandler keepgoingOnSuccess='true'>
          <exec>echo handled</exec>
        </errorhandler>
        <script><![CDATA[import sys; print(sys.argv[1] < "b"); sys.exit(3)]]></script>
        <scriptargs>a</scriptargs>
        <scriptinterpreter argsquoted='false'>python3</scriptinterpreter>
      </command>
    </sequence>
  </job>
</joblist>
