using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Finds the user's code in a stack, and the libraries that it has called.</summary>
internal sealed class UserSite
{
    private static readonly ConcurrentDictionary<Assembly, bool> s_areLibraries = [];
    private static readonly string[] s_libraries = ["System", "Microsoft", "Akka", "ActorQuorum", "Grpc", "Google"];
    private static readonly string[] s_assertions = ["xunit", "nunit", "MSTest", "Shouldly", "FluentAssertions"];

    private readonly List<string> _calledTypes = [];
    private readonly List<StackFrame> _own = [];

    public UserSite(StackTrace stack)
    {
        foreach (var frame in stack.GetFrames())
        {
            if (frame.GetMethod()?.DeclaringType is not { } type) continue;

            // Below the simulator's loop is the test that drives it.
            if (type is { Namespace: "ActorQuorum.TestKit.Processes", Name: "Simulation" }) break;
            if (!s_areLibraries.GetOrAdd(type.Assembly, IsLibrary)) _own.Add(frame);
            else if (_own.Count == 0 && type.Assembly != typeof(object).Assembly && type.Assembly != typeof(UserSite).Assembly)
                _calledTypes.Add(type.FullName ?? type.Name);
        }
    }

    public bool HasUserCode => _own.Count > 0;

    /// <summary>The innermost type of a library, apart from .NET's core. It is empty if the user's code has made the call itself.</summary>
    public string Caller => _calledTypes.FirstOrDefault("");

    public static UserSite Of(Exception error) => new(new(error, fNeedFileInfo: true));

    public static UserSite Here(bool withLines = true) => new(new(withLines));

    /// <summary>Whether the call has passed a type of a library with this text in its name.</summary>
    public bool Passes(string type) => _calledTypes.Exists(called => called.Contains(type, StringComparison.Ordinal));

    public override string ToString()
    {
        if (_own.Find(frame => frame.GetFileName() is not null) is { } known)
            return FormattableString.Invariant($"at {known.GetFileName()}:line {known.GetFileLineNumber()}");
        return _own is [var first, ..] ? $"in {first.GetMethod()!.DeclaringType}.{first.GetMethod()!.Name}"
            : Caller.Length > 0 ? $"in {Caller}"
            : "in .NET";
    }

    private static bool IsLibrary(Assembly assembly)
    {
        var name = assembly.GetName().Name!;
        var words = name.Split('.');
        var isTests = words[^1].EndsWith("Tests", StringComparison.Ordinal);

        // A project such as Akka.Shop has its own name as its company, unless it sets one.
        var isPublished = assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company != name;
        return !isTests && ((isPublished && s_libraries.Contains(words[0])) || s_assertions.Contains(words[0]));
    }
}
