namespace ActorQuorum.StateMachine;

/// <content>Alarms. Changing them does not increment the store's revision.</content>
internal sealed partial class KeyValueStore
{
    private volatile AlarmSet _alarms = AlarmSet.None;

    public AlarmSet Alarms => _alarms;

    private CommandResult ChangeAlarms(ReadOnlyMemory<byte> request, bool isFromCluster)
    {
        _alarms = _alarms.Apply(request, isFromCluster, out var answer, out var refusal);
        _view = null;
        return refusal?.At(_revision) ?? Answer(answer);
    }
}
