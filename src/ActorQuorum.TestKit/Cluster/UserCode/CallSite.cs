using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

internal enum CallKind
{
    Write,
    Lock,
    Read,
    Watch,

    /// <summary>Granting or revoking a lease, which the library usually handles by itself.</summary>
    Lease,
}

/// <summary>A place in a program that calls the cluster. A search aims its faults at these places.</summary>
/// <param name="kind">The kind of the call.</param>
/// <param name="description">The first call that was made there, with the user's line.</param>
/// <param name="isInApplication">Whether the application's code is on the stack. Otherwise a library makes the call by itself.</param>
internal sealed class CallSite(CallKind kind, string description, bool isInApplication)
{
    public CallKind Kind => kind;

    public bool IsInApplication => isInApplication;

    public override string ToString() => description;
}

/// <summary>Recognizes the call sites of one search from the stack, so that all its runs use the same <see cref="CallSite"/>.</summary>
/// <remarks>
/// A site is the two innermost frames of the application, so that each caller of a helper such as <c>SaveAsync</c> has its own. In
/// optimized code, inlining and IL offsets change whenever the JIT compiler recompiles a method, so a seed could not be replayed. There
/// only async methods count, which are never inlined, and the first word of the key takes the place of the offset.
/// </remarks>
internal sealed class CallSites
{
    private const int MaxSites = 1000;
    private const int FramesPerSite = 2;
    private const int NoOffset = -1;

    private readonly Dictionary<(string Operation, string KeyWord, Frame Inner, Frame Outer), CallSite> _known = [];

    /// <summary>Returns the site of the call that the current thread is making, or null if there are too many sites.</summary>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="operation">The name of the request.</param>
    /// <param name="keyWord">The first word of the key or the lock's name.</param>
    /// <param name="text">The call in words.</param>
    public CallSite? Find(CallKind kind, string operation, string keyWord, string text)
    {
        var frames = ListApplicationFrames(withLines: false).Select(Identify).OfType<Frame>().Take(FramesPerSite).ToList();
        var hasOffset = frames is [{ Offset: not NoOffset }, ..];
        var key = (operation, hasOffset ? "" : keyWord, frames.ElementAtOrDefault(0), frames.ElementAtOrDefault(1));
        if (_known.TryGetValue(key, out var site) || _known.Count == MaxSites) return site;

        var places = ListApplicationFrames(withLines: true).Take(FramesPerSite)
            .Where((frame, depth) => depth == 0 || frame.GetFileName() is not null).Select(Describe).ToList();
        var description = places.Count == 0 ? $"{text}, by a library" : $"{text} at {string.Join(", called at ", places)}";
        return _known[key] = new(kind, description, isInApplication: frames.Count > 0);
    }

    /// <summary>The frames below a switch of the execution context belong to whatever has completed the awaited task.</summary>
    private static IEnumerable<StackFrame> ListApplicationFrames(bool withLines) => new StackTrace(withLines).GetFrames()
        .TakeWhile(frame => frame.GetMethod()?.DeclaringType != typeof(ExecutionContext))
        .Where(frame => frame.GetMethod() is { DeclaringType: { } type } method && UserAssemblies.IsApplication(type)
            && !IsAsyncStub(method));

    /// <summary>An async method appears twice in a stack: as its state machine, and as the stub that has started it.</summary>
    private static bool IsAsyncStub(MethodBase method) => method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false);

    private static Frame? Identify(StackFrame frame)
    {
        var method = frame.GetMethod()!;
        if (!UserAssemblies.IsOptimized(method.DeclaringType!)) return new(method.Module, method.MetadataToken, frame.GetILOffset());
        var isAsync = method.DeclaringType!.IsAssignableTo(typeof(IAsyncStateMachine));
        return isAsync && method.Name == "MoveNext" ? new(method.Module, method.MetadataToken, NoOffset) : null;
    }

    private static string Describe(StackFrame frame) => frame.GetFileName() is { } file
        ? FormattableString.Invariant($"{Path.GetFileName(file)}:line {frame.GetFileLineNumber()}")
        : $"{frame.GetMethod()!.DeclaringType}.{frame.GetMethod()!.Name}";

    private readonly record struct Frame(Module Module, int Method, int Offset);
}
