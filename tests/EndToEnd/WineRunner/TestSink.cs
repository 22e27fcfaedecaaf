using Xunit;
using Xunit.Abstractions;

namespace WineRunner;

/// <summary>Receives xunit's messages.</summary>
internal sealed class TestSink(ResultFile results) : LongLivedMarshalByRefObject, IMessageSink, IDisposable
{
    private readonly SemaphoreSlim _done = new(0);

    public List<ITestCase> Found { get; } = [];

    /// <summary>Waits for the end of a discovery or a run.</summary>
    public void Wait() => _done.Wait();

    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found: Found.Add(found.TestCase); break;
            case ITestCaseStarting start: results.Start(start.TestCase); break;
            case ITestCaseFinished end: results.End(end.TestCase); break;
            case ITestPassed passed: results.Add("passed", passed.Test.DisplayName, $"{passed.ExecutionTime:0.0} s"); break;
            case ITestSkipped skipped: results.Add("skipped", skipped.Test.DisplayName, skipped.Reason); break;
            case ITestFailed failed: results.Add("failed", failed.Test.DisplayName, Describe(failed)); break;
            case IFailureInformation failure: results.Add("failed", "outside a test", Describe(failure)); break;
            case IDiscoveryCompleteMessage or ITestAssemblyFinished: _done.Release(); break;
        }

        return true;
    }

    public void Dispose() => _done.Dispose();

    private static string Describe(IFailureInformation failure) =>
        string.Join(" <- ", failure.ExceptionTypes.Zip(failure.Messages, (type, text) => $"{type}: {text}").Concat(failure.StackTraces));
}

/// <summary>xunit's defaults, except that a start is recorded before its test can crash the process.</summary>
internal sealed class RunOptions : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    private readonly Dictionary<string, object?> _values = new() { ["xunit.execution.SynchronousMessageReporting"] = true };

    public TValue GetValue<TValue>(string name) => _values.TryGetValue(name, out var value) ? (TValue)value! : default!;

    public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
}
