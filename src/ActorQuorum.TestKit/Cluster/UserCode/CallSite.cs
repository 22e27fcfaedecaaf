using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

internal enum CallKind
{
    Write,
    Lock,
    Read,

    /// <summary>A read that a node may serve from outdated data.</summary>
    SerializableRead,
    Watch,

    /// <summary>Granting or revoking a lease, which the library usually handles by itself.</summary>
    Lease,
}

/// <summary>A place in a program that calls the cluster. A search aims its faults at these places.</summary>
/// <param name="kind">The kind of the call.</param>
/// <param name="description">The first call that was made there, with the user's line.</param>
/// <param name="isForApplication">Whether the application asks for the call, as opposed to a library's own bookkeeping.</param>
internal sealed class CallSite(CallKind kind, string description, bool isForApplication)
{
    public CallKind Kind => kind;

    public bool IsForApplication => isForApplication;

    /// <summary>Identifies the operation and the application's line, whoever has called that line. Null if it is unknown.</summary>
    public string? Line { get; init; }

    /// <summary>Whether the line's caller is known. A line in a loop has no known caller from the loop's first await on.</summary>
    public bool HasCaller { get; init; }

    public override string ToString() => description;
}

/// <summary>Recognizes the call sites of one search from the stack, so that all its runs use the same <see cref="CallSite"/>.</summary>
/// <remarks>
/// A site is the two innermost frames of the application, so that each caller of a helper such as <c>SaveAsync</c> has its own. In
/// optimized code, inlining and IL offsets change whenever the JIT compiler recompiles a method, so a seed could not be replayed. There
/// only async methods count, which are never inlined, and the first word of the key takes the place of the offset. A call that
/// a library makes by itself, such as a projection's commit, is recognized by that library's async method.
/// </remarks>
internal sealed class CallSites
{
    private const int MaxSites = 1000;
    private const int FramesPerSite = 2;
    private const int NoOffset = -1;

    private readonly Dictionary<(string Operation, string KeyWord, Frame Inner, Frame Outer, Type? Library), CallSite> _known = [];

    /// <summary>Returns the site of the call that the current thread is making, or null if there are too many sites.</summary>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="operation">The name of the request.</param>
    /// <param name="keyWord">The first word of the key or the lock's name.</param>
    /// <param name="text">The call in words.</param>
    public CallSite? Find(CallKind kind, string operation, string keyWord, string text)
    {
        var stack = ListFrames(withLines: false).ToList();
        var frames = stack.Where(IsOfApplication).Select(Identify).OfType<Frame>().Take(FramesPerSite).ToList();
        var isForApplication = frames.Count > 0 || kind == CallKind.Lock || operation == nameof(CommandKind.Append);
        var library = frames.Count > 0 ? null : stack.Select(frame => frame.GetMethod()!.DeclaringType!).FirstOrDefault(IsLibraryMethod);

        // After a helper's first await, the stack no longer shows its caller, so the key must tell the callers apart.
        var hasLines = frames is [{ Offset: not NoOffset }, { Offset: not NoOffset }];
        var key = (operation, hasLines ? "" : keyWord, frames.ElementAtOrDefault(0), frames.ElementAtOrDefault(1), library);
        if (_known.TryGetValue(key, out var site) || _known.Count == MaxSites) return site;

        var places = ListFrames(withLines: true).Where(IsOfApplication).Take(FramesPerSite).Select(Describe).ToList();
        var place = places.Count > 0 ? $"at {string.Join(", called at ", places)}" : $"by {library?.DeclaringType?.Name ?? "a library"}";
        var line = frames is [{ Offset: not NoOffset } inner, ..] ? $"{operation} {inner}" : null;
        return _known[key] = new(kind, $"{text} {place}", isForApplication) { Line = line, HasCaller = frames.Count > 1 };
    }

    /// <summary>The frames below a switch of the execution context belong to whatever has completed the awaited task.</summary>
    private static IEnumerable<StackFrame> ListFrames(bool withLines) => new StackTrace(withLines).GetFrames()
        .Where(frame => frame.GetMethod()?.DeclaringType is not null)
        .TakeWhile(frame => frame.GetMethod()!.DeclaringType != typeof(ExecutionContext));

    /// <summary>An async method appears twice in a stack: as its state machine, and as the stub that has started it.</summary>
    private static bool IsOfApplication(StackFrame frame) =>
        frame.GetMethod() is { } method && UserAssemblies.IsApplication(method.DeclaringType!)
        && !method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false);

    /// <summary>Whether a type is an async method of a library above the store, such as the journal.</summary>
    private static bool IsLibraryMethod(Type type) =>
        IsAsyncMethod(type) && type.Assembly != typeof(QuorumStore).Assembly && type.Assembly != typeof(CallSites).Assembly;

    private static bool IsAsyncMethod(Type type) => type.IsAssignableTo(typeof(IAsyncStateMachine));

    private static Frame? Identify(StackFrame frame)
    {
        var method = frame.GetMethod()!;
        if (!UserAssemblies.IsOptimized(method.DeclaringType!)) return new(method.Module, method.MetadataToken, frame.GetILOffset());
        return IsAsyncMethod(method.DeclaringType!) ? new(method.Module, method.MetadataToken, NoOffset) : null;
    }

    private static string Describe(StackFrame frame) => frame.GetFileName() is { } file
        ? FormattableString.Invariant($"{Path.GetFileName(file)}:line {frame.GetFileLineNumber()}")
        : $"{frame.GetMethod()!.DeclaringType}.{frame.GetMethod()!.Name}";

    private readonly record struct Frame(Module Module, int Method, int Offset);
}
