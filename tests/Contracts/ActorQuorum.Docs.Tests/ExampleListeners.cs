using System.Diagnostics;

namespace ActorQuorum.Docs.Tests;

/// <summary>Disposes the activity listeners of one run, because that of a killed program would keep listening to all later tests.</summary>
internal sealed class ExampleListeners : IDisposable
{
    private readonly List<ActivityListener> _listeners = [];

    public void Add(ActivityListener listener) => _listeners.Add(listener);

    public void Dispose() => _listeners.ForEach(listener => listener.Dispose());
}
